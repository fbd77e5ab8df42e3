import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { shardId } from '../../../../base/core/ids.ts';
import {
  isSameSeries,
  replicationRefusal,
  restoreRefusal,
  seriesOf,
} from '../../../../base/core/versions/mysql-versions.ts';
import { isAtLeast } from '../../../../base/core/versions/version-order.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { runningVersion } from '../../../../control/missions/nodes/node-versions.ts';
import { readShard } from '../../../../control/missions/nodes/shard-now.ts';
import type { Placement } from './placement.ts';
import { requireReplicaMachines } from '../../../../control/missions/nodes/rebuild-check.ts';

/** The versions of MySQL that have written a backup. */
export interface BackupVersions {
  readonly images: readonly string[];
  /** Of the last restored commits. They are newer than the images if the cluster was updated in between. */
  readonly logs: readonly string[];
}

/**
 * Each primary must be able to open the images and to apply the logs, and its replicas to copy it.
 * @throws KlusterError backup_too_new, version_mismatch, clone_refused
 */
export async function requireVersions(
  context: Context,
  { shards }: Placement,
  backup: BackupVersions,
): Promise<void> {
  const { services, signal } = context;
  for (const { id, name } of shards) {
    const now = await readShard(services, shardId(id), signal);
    const here = await runningVersion(now, signal);
    for (const version of backup.images) refuse(restoreRefusal(version, here), { name, here, version });
    for (const version of backup.logs) refuse(replicationRefusal(version, here), { name, here, version });
    await requireReplicaMachines(context, now);
  }
}

function refuse(
  refusal: string | null,
  { name, here, version }: { readonly name: string; readonly here: string; readonly version: string },
): void {
  if (refusal === null) return;
  const needed = isSameSeries(here, version) ? version : seriesOf(version);
  throw new KlusterError(
    isAtLeast(here, version) ? 'version_mismatch' : 'backup_too_new',
    `${name}: ${refusal}. Restore into a cluster that was created with \`kluster create-cluster --mysql-version ${needed}\``,
  );
}
