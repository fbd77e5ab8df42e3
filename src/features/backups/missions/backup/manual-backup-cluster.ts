import Type from 'typebox';
import { refreshSnapshot } from '../../../../control/missions/clusters/refresh-snapshot.ts';
import type { Backup } from '../../../../control/catalog/backups/backups.ts';
import { usersJobsUnderLock } from '../../../../control/catalog/jobs.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId, type JobId } from '../../../../base/core/ids.ts';
import { flag, identifierOrMetadata } from '../../../../base/core/parameters/fields.ts';
import { backupLock } from '../../../../base/core/backups/lock.ts';
import { defineMission } from '../../../../control/jobs/mission.ts';
import { parallel, serial, type Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { storageName } from '../backup-storage/parameters.ts';
import { requireCluster } from '../../../../control/missions/shard-parameters.ts';
import { placeOfCluster, requirePlace } from './place.ts';
import { backupPrepared } from './prepared.ts';
import { recordBackup } from './record-step.ts';
import { storeMetadata, storeShard } from './store-steps.ts';

/** Instead of a cluster id: the metadata server alone. */
const metadataOnly = -1;

/** Stores a copy of every shard and of the cluster's metadata. */
export const manualBackupCluster = defineMission<Services>()({
  jobType: 'manual_backup_cluster',
  aliases: [],
  touches: 'named clusters',
  priority: 'background',
  summary: 'Back up a cluster',
  paras: Type.Object({
    cluster_id: identifierOrMetadata({
      description: 'The cluster; -1: only the metadata server.',
      codes: { missing: 70_503, invalid: 70_503 },
      example: '1',
    }),
    storage: Type.Optional(storageName),
    urgent: Type.Optional(
      flag({
        description:
          '1: end sooner on a busy machine, also if this slows applications down; 0: applications come first. Default: 0.',
        codes: { missing: 70_503, invalid: 70_503 },
        example: '0',
      }),
    ),
  }),
  prepared: backupPrepared,
  example: { cluster_id: '1' },
  doneText: 'backup cluster successfully',

  async admit(services, paras) {
    const { catalog } = services;
    const lock = backupLock(paras.cluster_id);
    await catalog.database.read(async (sql) => {
      const name =
        paras.cluster_id === metadataOnly
          ? 'the metadata server'
          : (await requireCluster(catalog, sql, paras.cluster_id)).name;
      // Moves and the manager's own backups have this lock too. The backup waits for them in the queue.
      const [job] = await usersJobsUnderLock(sql, 'manual_backup_cluster', lock);
      if (job !== undefined)
        throw new KlusterError('backup_under_way', `job ${String(job)} is backing up ${name}`);
    });
    await requirePlace(services, paras.storage);
    // A lock of its own instead of the cluster's lock: other jobs may change the cluster while its data is
    // stored for hours.
    return { admitted: true, locks: [lock] };
  },

  async prepare({ services, signal, jobId }, paras) {
    const { catalog } = services;
    if (paras.cluster_id === metadataOnly) {
      const { name } = await requirePlace(services, paras.storage, signal);
      return { clusterName: 'the metadata server', storage: name, shards: [] };
    }
    const { name: storage } = await placeOfCluster(
      services,
      clusterId(paras.cluster_id),
      paras.storage,
      signal,
    );
    return catalog.database.read(async (sql) => {
      const cluster = await requireCluster(catalog, sql, paras.cluster_id);
      // A split may put its new shard into use at any time. In this order of the reads, one of them finds the shard.
      const receiving = await catalog.shards.listReceiving(sql, cluster.id);
      const shards = await catalog.shards.listFull(sql, cluster.id);
      const provisional = receiving.filter(({ id }) => shards.every((full) => full.id !== id));
      const [former] = await catalog.backups.list(sql, cluster.id);
      const isEncrypted = (await catalog.backupKeys.find(sql, cluster.id))?.isUsed ?? false;
      return {
        clusterId: cluster.id,
        clusterName: cluster.name,
        series: nextSeries(former, isEncrypted, jobId),
        isEncrypted,
        storage,
        retention: await catalog.backupRetentions.of(sql, cluster.id),
        shards: [
          ...shards.map(({ id, name }) => ({ id, name })),
          ...provisional.map(({ id, name }) => ({ id, name, isProvisional: true })),
        ],
      };
    }, signal);
  },

  plan(paras, prepared) {
    const priority = { canWait: paras.urgent !== true };
    return serial(
      'manual_backup_cluster',
      `back up ${prepared.clusterName}`,
      paras.cluster_id === metadataOnly
        ? [storeMetadata(prepared, priority)]
        : [
            // At the same time: stored logs lead from each copy to the time of the last one.
            parallel('store', `store the data in ${prepared.storage}`, [
              ...prepared.shards.map((shard) => storeShard(prepared, shard, priority)),
              afterSnapshot(storeMetadata(prepared, priority), paras.cluster_id),
            ]),
            recordBackup(paras.cluster_id, prepared),
          ],
    );
  },

  attachment: ({ prepared }) => (prepared === undefined ? null : {}),
});

/** The series of the previous backup, unless this backup must not share any data with it. */
function nextSeries(former: Backup | undefined, isEncrypted: boolean, job: JobId): string {
  if (former === undefined) return isEncrypted ? `.${String(job)}` : '';
  const isDamaged = former.trial !== null && former.trial.error !== '';
  return former.isEncrypted === isEncrypted && !isDamaged ? former.series : `.${String(job)}`;
}

/** The compute nodes of a restored cluster begin with the newest snapshot in the metadata. */
function afterSnapshot(step: Step<Services>, cluster: number): Step<Services> {
  return {
    ...step,
    async run(context) {
      await refreshSnapshot(context, clusterId(cluster), { isUrgent: false });
      return step.run(context);
    },
  };
}
