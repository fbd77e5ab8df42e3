import { metadataVersion } from '../../catalog/database/metadata-version.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { Machine } from '../../../base/core/model.ts';
import { installedVersions } from '../../../base/core/versions/installed-versions.ts';
import { installCommand, isSameSeries } from '../../../base/core/versions/mysql-versions.ts';
import { newestOf } from '../../../base/core/versions/version-order.ts';
import type { StepContext } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';

type Context = Pick<StepContext<Services>, 'services' | 'signal' | 'note'>;

/** In ms, for all agents together. */
const deadlineMs = 5000;

/**
 * A new storage machine must share a series of MySQL with the metadata server or with another storage machine. Otherwise it
 * could have no node of any shard with them.
 * @throws KlusterError version_mismatch
 */
export async function requireFittingMysql(
  context: Context,
  { hostaddr, mysql }: { readonly hostaddr: string; readonly mysql: readonly string[] },
): Promise<void> {
  const { catalog } = context.services;
  const { ofMetadata, machines } = await catalog.database.read(
    async (sql) => ({
      ofMetadata: await metadataVersion(sql),
      machines: await catalog.machines.list(sql, { machineType: 'storage' }),
    }),
    context.signal,
  );
  const fits = (other: string): boolean => mysql.some((version) => isSameSeries(version, other));
  if (fits(ofMetadata)) return;
  const others = machines.filter((machine) => machine.hostaddr !== hostaddr);
  const elsewhere = (await Promise.all(others.map((machine) => versionsOn(context, machine)))).flat();
  const has = `${hostaddr} has only MySQL ${mysql.join(' and ')}`;
  const wanted = newestOf(elsewhere);
  if (wanted === undefined || elsewhere.some(fits)) {
    await context.note(
      `${has}: for a replica of the metadata server, run \`${installCommand(ofMetadata)}\` there`,
    );
    return;
  }
  throw new KlusterError(
    'version_mismatch',
    `${has}, which cannot share a shard with the other storage machines (${[...new Set(elsewhere)].join(', ')}): run \`${installCommand(wanted)}\` on ${hostaddr}`,
  );
}

/** Empty if its agent does not answer. */
async function versionsOn({ services, signal }: Context, machine: Machine): Promise<readonly string[]> {
  try {
    const { engines } = await services.agents.of(machine).about({ signal, deadlineMs });
    return installedVersions(engines, 'mysql');
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof KlusterError)) throw error;
    return [];
  }
}
