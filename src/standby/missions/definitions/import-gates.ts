import { errorText } from '../../../core/errors/kluster-error.ts';
import type { ClusterId } from '../../../core/ids.ts';
import type { Context } from '../../../missions/clusters/orders.ts';
import { answeringCompute } from '../../../queries/answering-compute.ts';
import { removeDefinitionGates } from '../../engines/postgres/import-gates.ts';

/** For a standby that has opened. It has the write gates of the primary's imports, but no job that would end them. */
export async function endImportGates(context: Context, cluster: ClusterId): Promise<void> {
  const { services, signal } = context;
  const opening = 'A superuser opens it with SELECT kluster.set_write_gate(NULL)';
  try {
    for (const database of await removeDefinitionGates(
      await answeringCompute(services, cluster, signal),
      signal,
    ))
      await context.note(
        `the database ${database} refuses writes, because the source of its import has them. ${opening}`,
      );
  } catch (error) {
    signal.throwIfAborted();
    await context.note(
      `a database that was being imported may refuse changes (${errorText(error)}). ${opening}`,
    );
  }
}
