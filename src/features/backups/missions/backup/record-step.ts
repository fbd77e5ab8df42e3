import Type from 'typebox';
import type { Backup } from '../../../../control/catalog/backups/backups.ts';
import { folderOf, metadataFolder } from '../../../../base/core/backups/folders.ts';
import { beginOf, defaultRetention, hasOutdatedImage } from '../../../../base/core/backups/retention.ts';
import { clusterId } from '../../../../base/core/ids.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { describeBackups } from './describe.ts';
import { seriesOf, stepPaths, storedImage, type BackupPrepared } from './prepared.ts';
import { noteSeparateMachines, requireImages } from './require-images.ts';
import { storeRetry } from './store-steps.ts';

/** Completes the backup: writes its description to the storage and to the catalog. */
export function recordBackup(cluster: number, prepared: BackupPrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'record',
    title: 'record the backup',
    deadlineMs: 600_000,
    retry: storeRetry,
    async run(context) {
      const { services, signal, jobId } = context;
      const { catalog } = services;
      const series = seriesOf(prepared);
      const shards = prepared.shards.flatMap(({ id, name }) => {
        // Null: its split was undone.
        const image = context.outputOf(stepPaths.shard(id), Type.Union([storedImage, Type.Null()]));
        return image === null
          ? []
          : [{ shardId: id, name, folder: folderOf(services, series, name), ...image }];
      });
      const metadata = {
        shardId: 0,
        name: 'metadata',
        folder: metadataFolder(services, series),
        ...context.outputOf(stepPaths.metadata, storedImage),
      };
      const stored = [...shards, metadata];
      const images = stored.map(({ id: image, gtids: _gtids, kept: _kept, ...one }) => ({ ...one, image }));
      await requireImages(context, prepared.storage, images);
      const nodes = await catalog.readStorageNodes({ clusterId: clusterId(cluster) }, signal);
      const image = { folder: metadata.folder, image: metadata.id };
      await noteSeparateMachines(context, { storage: prepared.storage, image }, nodes);
      const takenAt = new Date(Math.max(...images.map((image) => Date.parse(image.takenAt))));
      const { known, nickName } = await catalog.database.read(async (sql) => {
        const found = await catalog.clusters.find(sql, clusterId(cluster));
        return {
          known: await catalog.backups.list(sql, cluster),
          nickName: found?.nickName ?? prepared.clusterName,
        };
      }, signal);
      const backup: Backup = {
        job: jobId,
        clusterId: clusterId(cluster),
        clusterName: prepared.clusterName,
        nickName,
        series: series.series,
        isEncrypted: series.keyOf !== null,
        importedId: null,
        storage: prepared.storage,
        takenAt,
        images,
        trial: null,
      };
      const begin = beginOf(prepared.retention ?? defaultRetention, new Date());
      // Other storages keep their descriptions. One of them may be lost, which is a reason to back up to this one.
      const beside = known.filter((one) => one.storage === backup.storage);
      const removed = beside.filter((one) => hasOutdatedImage(one.images, stored, begin));
      const others = beside.filter((one) => one.job !== jobId && !removed.includes(one));
      await describeBackups(context, [backup, ...others]);
      await catalog.database.write(async (sql) => {
        await catalog.backups.insert(sql, backup);
        for (const one of removed) await catalog.backups.remove(sql, one);
      }, signal);
      return { takenAt: takenAt.toISOString() };
    },
  };
}
