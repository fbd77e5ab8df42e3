import { Parse } from 'typebox/value';
import type { Backup } from '../../../../control/catalog/backups/backups.ts';
import { unfinishedRequests } from '../../../../control/catalog/jobs.ts';
import { keepAll } from '../../../../base/core/backups/retention.ts';
import { errorText } from '../../../../base/core/errors/kluster-error.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { addImages, type ShardImage } from '../backup/add-image.ts';
import { storedImage } from '../backup/prepared.ts';
import { storeShard } from '../backup/store-steps.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import {
  recordedShards,
  stepPaths,
  type AddShardsPrepared,
} from '../../../../control/missions/add-shards/prepared.ts';
import { stalledMs } from '../../../../base/core/progress.ts';

/**
 * A cluster with backups stores images of its new shards before they get tables, so that every later time can be
 * restored. If this is not possible, the shards are added anyway, and the manager starts a backup of the cluster.
 */
export function storeImages(prepared: AddShardsPrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'image',
    title: 'add the shards to the backup',
    deadlineMs: stalledMs,
    async run(context) {
      const { database, backups } = context.services.catalog;
      const [newest] = await database.read((sql) => backups.list(sql, prepared.clusterId), context.signal);
      if (newest === undefined) return null;
      const why = await store(context, prepared, newest).catch((error: unknown) => {
        context.signal.throwIfAborted();
        return errorText(error);
      });
      if (why !== null) await context.note(`times from now until the next backup cannot be restored: ${why}`);
      return null;
    },
    async undo(context) {
      const { database, backups } = context.services.catalog;
      const [newest] = await database.read((sql) => backups.list(sql, prepared.clusterId), context.signal);
      if (newest === undefined) return;
      for (const { step } of storings(context, prepared, newest)) await step.undo?.(context, undefined);
    },
  };
}

const placeOf = ({ clusterId, clusterName, storage, series, isEncrypted }: Backup) => ({
  clusterId,
  clusterName,
  storage,
  series,
  isEncrypted,
  retention: keepAll,
});

function storings(context: Context, { shards }: AddShardsPrepared, newest: Backup) {
  return context.outputOf(stepPaths.record, recordedShards).shardIds.map((id, index) => {
    const name = shards[index]?.name ?? '';
    return { id, name, step: storeShard(placeOf(newest), { id, name }, { canWait: false }) };
  });
}

/** @returns why the images are not in a backup; null if they are */
async function store(context: Context, prepared: AddShardsPrepared, newest: Backup): Promise<string | null> {
  const { database, backups } = context.services.catalog;
  // Another backup lacks the new shards, and may begin another series. This job does not wait hours for its lock.
  const isOvertaken = (): Promise<boolean> =>
    database.read(async (sql) => {
      const running = await unfinishedRequests(sql, 'manual_backup_cluster');
      const [now] = await backups.list(sql, prepared.clusterId);
      const isRunning = running.some(({ paras }) => Number(paras['cluster_id']) === prepared.clusterId);
      return isRunning || now?.job !== newest.job;
    }, context.signal);
  const overtaken = 'a backup that began before the shards were added is running';
  if (await isOvertaken()) return overtaken;
  const images: ShardImage[] = [];
  for (const { id, name, step } of storings(context, prepared, newest))
    images.push({ ...Parse(storedImage, await step.run(context)), shardId: id, name });
  if (await isOvertaken()) return overtaken;
  await addImages(context, placeOf(newest), images);
  return null;
}
