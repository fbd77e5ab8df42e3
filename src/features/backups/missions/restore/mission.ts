import Type from 'typebox';
import { Check } from 'typebox/value';
import type { Backup } from '../../../../control/catalog/backups/backups.ts';
import { shardImages } from '../../../../base/core/backups/description.ts';
import { restoreTimeText } from '../../../../base/core/backups/restore-time.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { identifier, moment } from '../../../../base/core/parameters/fields.ts';
import { defineMission } from '../../../../control/jobs/mission.ts';
import { parallel, pointOfNoReturn, serial } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import {
  admitChange,
  requireWholeCluster,
  type ShapeRules,
} from '../../../../control/missions/clusters/admit-change.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import {
  compsToUpdate,
  updateComputeNodes,
} from '../../../../control/missions/clusters/update-compute-nodes.ts';
import { awaitArchive, latestRestorable } from './archive-step.ts';
import { backupFor, restoreCode, restoreViolation as violation } from './choose-backup.ts';
import { fetchStep, serveSteps, takeOutStep } from './data-steps.ts';
import { awaitUndo, followDefinitions, mirrorToSpare, setSpareAside } from './definition-steps.ts';
import { requireEmptyTarget } from './empty-target.ts';
import { clearDatabases, clearShards } from './leftover-steps.ts';
import { cutStep, defineStep, endInDoubtStep } from './metadata-steps.ts';
import { requireShardCount } from './placement.ts';
import { restorePrepared, type RestorePrepared } from './prepared.ts';
import { primaryTimeOf } from './primary-time.ts';

const codes = { missing: 70_516, invalid: 70_516 };

const clusterRestoreParas = Type.Object({
  src_cluster_id: identifier({
    description: 'The cluster that was backed up. It may be deleted already.',
    alsoDeleted: true,
    codes,
    example: '1',
  }),
  dst_cluster_id: identifier({
    description:
      'An empty cluster that gets the data. It needs at least as many shards as the other one had.',
    codes,
    example: '2',
  }),
  restore_time: moment({
    description: 'The time to restore, in UTC or as ISO 8601 with an offset. Later commits are left out.',
    codes,
    example: '2026-12-17 12:00:00',
  }),
});

type ClusterRestoreParas = Type.Static<typeof clusterRestoreParas>;

/** Restores a cluster at a given time into an empty cluster. */
export const clusterRestore = defineMission<Services>()({
  jobType: 'cluster_restore',
  aliases: [],
  touches: 'named clusters',
  summary: 'Restore a cluster as it was at a given time, into an empty cluster',
  paras: clusterRestoreParas,
  prepared: restorePrepared,
  example: { src_cluster_id: '1', dst_cluster_id: '2', restore_time: '2026-12-17 12:00:00' },
  doneText: 'restore cluster successfully',
  async admit(services, paras) {
    await backupFor(services, paras);
    return admitChange(services, rulesOf(services, paras));
  },
  prepare: prepareRestore,
  plan: (_, prepared) =>
    serial('cluster_restore', `restore ${prepared.source.name} into ${prepared.target.name}`, [
      awaitArchive(prepared),
      cutStep(prepared),
      takeOutStep(prepared),
      parallel(
        'data',
        'fetch the data',
        prepared.shards.map((shard) => fetchStep(prepared, shard)),
      ),
      endInDoubtStep(prepared),
      parallel(
        'serve',
        'put the shards into service',
        prepared.shards.map((shard) => serveSteps(prepared, shard)),
      ),
      // The steps of a job must not change while it runs, also not by an update of Kluster.
      ...(prepared.images === undefined ? [] : [clearShards(prepared)]),
      ...setSpareAside(prepared),
      pointOfNoReturn,
      defineStep(prepared),
      followDefinitions(prepared),
      ...(prepared.awaitsUndo === true ? [awaitUndo(prepared)] : []),
      ...mirrorToSpare(prepared),
      updateComputeNodes(prepared.comps),
      ...(prepared.clearsDatabases === true ? [clearDatabases(prepared)] : []),
    ]),
  attachment(job) {
    const { paras, prepared, steps, error } = job;
    const primaryTime = primaryTimeOf(job);
    const decided = Check(restorePrepared, prepared) ? prepared : null;
    const earliest = decided?.earliest;
    const latest = latestRestorable(steps);
    return {
      // Consoles read its error_info while the job runs.
      memo_info: {
        error_info: error?.message ?? '',
        restore_time: decided === null ? (paras['restore_time'] ?? '') : restoreTimeText(decided.until),
        ...(primaryTime !== undefined && { primary_time: primaryTime }),
        ...(earliest !== undefined && { earliest_restore_time: restoreTimeText(earliest) }),
        ...(latest !== undefined && { latest_restore_time: restoreTimeText(latest) }),
      },
    };
  },
});

function rulesOf({ catalog }: Services, paras: ClusterRestoreParas): ShapeRules {
  const { src_cluster_id: source, dst_cluster_id: target } = paras;
  return {
    clusterId: target,
    codes: { unknown: restoreCode, withoutMemo: restoreCode },
    others: source === target ? [violation('dst_cluster_id', target, 'must be another cluster')] : [],
    async check({ cluster }, sql) {
      if (!(await catalog.clusterLogs.hasDefinitions(sql, cluster.name))) return [];
      return [violation('dst_cluster_id', target, `must be an empty cluster: ${cluster.name} has objects`)];
    },
  };
}

async function prepareRestore(context: Context, paras: ClusterRestoreParas): Promise<RestorePrepared> {
  const { services, signal } = context;
  const { until, backup, oldest } = await backupFor(services, paras);
  const whole = await requireWholeCluster(services, rulesOf(services, paras), signal);
  const { cluster, comps } = whole;
  const metadata = backup.images.find(({ shardId }) => shardId === 0);
  if (metadata === undefined)
    throw new KlusterError('metadata', `backup ${String(backup.job)} is incomplete`);
  const source = { id: backup.clusterId, name: backup.clusterName };
  const target = { id: cluster.id, name: cluster.name };
  requireShardCount(
    { source, target },
    { needed: await lastingShards(context, oldest), found: whole.shards.length },
  );
  await requireEmptyTarget(context, target);
  const images = shardImages(backup);
  const shards = whole.shards.flatMap(({ id, name }, index) => {
    const image = images[index];
    return image === undefined ? [] : [{ id, name, image }];
  });
  return {
    source,
    ...(backup.importedId === null ? {} : { importedId: backup.importedId }),
    isEncrypted: backup.isEncrypted,
    target,
    storage: backup.storage,
    until,
    earliest: oldest.takenAt.getTime() * 1000,
    images: [...images],
    clearsDatabases: true,
    awaitsUndo: true,
    shards,
    spare: whole.shards.slice(shards.length).map(({ id }) => id),
    metadata,
    comps: compsToUpdate(comps),
  };
}

/** The number of shards that the cluster has had from its oldest backup until now: every restore needs them. */
async function lastingShards({ services, signal }: Context, oldest: Backup): Promise<number> {
  const { database, shards } = services.catalog;
  const now = await database.read((sql) => shards.listFull(sql, oldest.clusterId), signal);
  // A backup during a split has the new shard before applications use it.
  const receiving = await database.read(
    (sql) => shards.listReceiving(sql, oldest.clusterId, oldest.takenAt),
    signal,
  );
  return now.filter(
    ({ id }) =>
      receiving.every((one) => one.id !== id) && oldest.images.some(({ shardId }) => shardId === id),
  ).length;
}
