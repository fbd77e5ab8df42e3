import Value from 'typebox/value';
import { unfinishedJobs } from '../../../../control/catalog/inspection.ts';
import { begunRequests } from '../../../../control/catalog/jobs.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { cloneRefusal } from '../../../../base/core/versions/mysql-versions.ts';
import type { AnyMission, AnyParas } from '../../../../control/jobs/mission.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import {
  updateClusterPrepared,
  type UpdateClusterPrepared,
} from '../../../../control/missions/update-cluster/prepared.ts';
import { takesWrites, type Side } from '../../../../base/core/pairs/side.ts';
import { clusterText, followRefusal, versionsOf } from '../../../../base/core/pairs/suitability.ts';
import { clusterView } from './views.ts';
import { findSide, type Scope } from './sides.ts';

/**
 * What a job type needs of the clusters that its parameters name.
 * - `writable`: it changes rows, definitions or shards, or uses a compute node to write.
 * - `copyable`: also, it makes a shard of which the standby needs a copy.
 * - `unpaired`: it replaces the data in a way that no log shows.
 * - `consistent`: it stores the rows, which must show one moment.
 */
type Need = 'writable' | 'copyable' | 'unpaired' | 'consistent';

const writes = { cluster_id: 'writable' } as const;

/** By job type and parameter. delete_cluster checks for itself, because it also takes names. */
export const pairNeeds: Readonly<Record<string, Readonly<Record<string, Need>>>> = {
  add_shards: { cluster_id: 'copyable' },
  delete_shard: writes,
  split_shard: { cluster_id: 'copyable' },
  expand_cluster: writes,
  rebalance: writes,
  move_back: writes,
  change_table: writes,
  check_indexes: writes,
  rebuild_indexes: writes,
  del_table_partition_source_table: writes,
  failover_drill: writes,
  check_import: writes,
  import_database: writes,
  compare_import: writes,
  cut_over_import: writes,
  return_import: writes,
  repartition_tables: { src_cluster_id: 'writable', dst_cluster_id: 'writable' },
  logical_restore: { dst_cluster_id: 'writable' },
  cluster_restore: { dst_cluster_id: 'unpaired' },
  // See `requireFollowable`.
  update_cluster: {},
  manual_backup_cluster: { cluster_id: 'consistent' },
};

function refusal(jobType: string, need: Need, side: Side): KlusterError | undefined {
  const [own, peer] = [`cluster ${String(side.cluster)}`, clusterText(side.peer)];
  if (need === 'unpaired')
    return new KlusterError(
      'cluster_in_pair',
      `${jobType} is not possible while ${own} is in a pair with ${peer}`,
    );
  if (need === 'consistent') {
    if (side.role === 'primary' || side.following?.isConsistent === true) return undefined;
    return new KlusterError(
      'pair_wrong_state',
      `${jobType} must wait until ${own} has caught up with its copy of ${peer}`,
    );
  }
  // Applications run DDL until a switch closes the cluster, and the switch waits for its end.
  const isAwaited = jobType === 'change_table' && side.role === 'primary' && side.state === 'switching';
  if (isAwaited || takesWrites(side)) return undefined;
  return side.role === 'standby'
    ? new KlusterError('cluster_is_standby', `${jobType} is not possible on ${own}, the standby of ${peer}`)
    : new KlusterError('pair_wrong_state', `${jobType} is not possible while ${own} is ${side.state}`);
}

async function requireNeeds(scope: Scope, jobType: string, paras: AnyParas): Promise<void> {
  const given = new Map(Object.entries(paras));
  for (const [parameter, need] of Object.entries(pairNeeds[jobType] ?? {})) {
    const cluster = given.get(parameter);
    const side = typeof cluster === 'number' ? await findSide(scope, cluster) : undefined;
    const error = side === undefined ? undefined : refusal(jobType, need, side);
    if (error !== undefined) throw error;
    if (side !== undefined && need === 'copyable') await requireCopyable(scope, side);
  }
}

/** Between the updates of the two clusters, the standby would wait for the copy of a new shard, and apply nothing. */
async function requireCopyable(scope: Scope, side: Side): Promise<void> {
  const [why] = versionsOf(await clusterView(scope, side.cluster)).mysql.flatMap((own) =>
    versionsOf(side.peer).mysql.flatMap((other) => cloneRefusal(own, other) ?? []),
  );
  if (why === undefined) return;
  throw new KlusterError(
    'version_mismatch',
    `the standby could not get the new shard: ${why}. Update both clusters to the same series first`,
  );
}

/** @throws KlusterError version_mismatch if the standby could not follow its primary after the update of one of them */
async function requireFollowable(
  scope: Scope,
  { clusterId, shards, comps }: UpdateClusterPrepared,
): Promise<void> {
  const side = await findSide(scope, clusterId);
  if (side === undefined) return;
  const own = { mysql: shards.map(({ to }) => to), postgres: comps.map(({ to }) => to) };
  const peer = versionsOf(side.peer);
  const why = side.role === 'primary' ? followRefusal(own, peer) : followRefusal(peer, own);
  if (why === undefined) return;
  const advice =
    side.role === 'primary' ? `Update ${clusterText(side.peer)} first` : 'Choose another version';
  throw new KlusterError('version_mismatch', `the standby could not follow any more: ${why}. ${advice}`);
}

export const admitMs = 20_000;

/** The same job type, which refuses what a pair forbids. It checks again under its locks, because a switch may come between. */
export function respectingPairs(mission: AnyMission<Services>): AnyMission<Services> {
  if (!Object.hasOwn(pairNeeds, mission.jobType)) return mission;
  return {
    ...mission,
    async admit(services, paras) {
      await requireNeeds({ services, signal: AbortSignal.timeout(admitMs) }, mission.jobType, paras);
      return mission.admit(services, paras);
    },
    async prepare(context, paras) {
      await requireNeeds(context, mission.jobType, paras);
      const prepared = await mission.prepare(context, paras);
      if (mission.prepared === updateClusterPrepared && Value.Check(updateClusterPrepared, prepared))
        await requireFollowable(context, prepared);
      return prepared;
    },
  };
}

/** They have decided what to do before the cluster was in a pair: they copy files, or change which shards there are. */
const unawareJobs = new Set([
  'delete_cluster',
  'cluster_restore',
  'update_cluster',
  'add_shards',
  'delete_shard',
  'split_shard',
  'expand_cluster',
  'rebalance',
  'move_back',
]);

/** @throws KlusterError pair_wrong_state */
export async function requireNoUnawareJob({ services, signal }: Scope, cluster: number): Promise<void> {
  const job = (await services.catalog.database.read(unfinishedJobs, signal)).find(
    ({ jobType, phase, locks }) =>
      phase !== 'queued' && unawareJobs.has(jobType) && locks.includes(`cluster:${String(cluster)}`),
  );
  if (job === undefined) return;
  throw new KlusterError(
    'pair_wrong_state',
    `cluster ${String(cluster)} can get a standby when its job ${String(job.id)} (${job.jobType}) has ended`,
  );
}

/** They take no lock of a cluster. Their undo writes to the shards, which a standby must not do. */
const copyingJobs = ['repartition_tables', 'logical_restore'];

/** @throws KlusterError pair_wrong_state */
export async function requireNoCopyingJob({ services, signal }: Scope, cluster: number): Promise<void> {
  for (const jobType of copyingJobs) {
    const jobs = await services.catalog.database.read((sql) => begunRequests(sql, jobType), signal);
    const parameters = Object.keys(pairNeeds[jobType] ?? {});
    const job = jobs.find(({ paras }) => parameters.some((name) => Number(paras[name]) === cluster));
    if (job === undefined) continue;
    throw new KlusterError(
      'pair_wrong_state',
      `cluster ${String(cluster)} can become a standby when its job ${String(job.id)} (${jobType}) has ended`,
    );
  }
}
