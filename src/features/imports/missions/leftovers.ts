import { errorText } from '../../../base/core/errors/kluster-error.ts';
import type { ClusterId } from '../../../base/core/ids.ts';
import type { Leftovers } from '../../../control/jobs/leftovers.ts';
import type { Services } from '../../../control/jobs/services.ts';
import type { Context } from '../../../control/missions/clusters/orders.ts';
import { answeringCompute } from '../../../control/queries/answering-compute.ts';
import { removeDefinitionGates } from '../engines/postgres/gate/inherited-gates.ts';

export const importLeftovers: Leftovers<Services> = { inDatabases: endImportGates };

/** The cluster has the write gates of another one's imports, but no job that would end them. */
async function endImportGates(context: Context, cluster: ClusterId): Promise<void> {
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
      `if a database was being imported, it may refuse changes (${errorText(error)}). ${opening}`,
    );
  }
}
