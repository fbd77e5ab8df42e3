import { folderOf } from '../../core/backup/folders.ts';
import { keepAll } from '../../core/backup/retention.ts';
import type { Step } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { describeBackups } from '../backup/describe.ts';
import { seriesOf, storedImage } from '../backup/prepared.ts';
import { storeRetry, storeShard } from '../backup/store-steps.ts';
import { stepPaths, type ExpandPrepared } from './prepared.ts';

/**
 * Binary logs do not contain rows that were imported as files, so a restore from older images would miss
 * them. Therefore a cluster with backups stores a new image of the target shard before applications use the
 * tables there.
 */
export function storeImage(prepared: ExpandPrepared): readonly Step<Services>[] {
  const { backup, target } = prepared;
  if (backup === null) return [];
  const { storage, shardName, series = '', isEncrypted = false } = backup;
  const { clusterId: id, clusterName } = prepared;
  const place = { clusterId: id, clusterName, storage, series, isEncrypted, retention: keepAll };
  return [
    // The id of the shard may be unknown when the plan is made.
    { ...storeShard(place, { id: target, name: shardName }, { canWait: false }), key: 'image' },
    {
      kind: 'step',
      key: 'record_image',
      title: 'record the backup',
      deadlineMs: 600_000,
      retry: storeRetry,
      async run(context) {
        const { services, signal, jobId } = context;
        const { backups, database } = services.catalog;
        const { id: image, takenAt, bytes, newBytes } = context.outputOf(stepPaths.image, storedImage);
        const folder = folderOf(services, seriesOf(place), shardName);
        const stored = { shardId: target, name: shardName, folder, image, takenAt, bytes, newBytes };
        await database.write(async (sql) => {
          // The other shards keep their images, with binary logs that continue from them.
          const found = await backups.list(sql, id);
          const newest = found.find((one) => one.storage === storage && one.series === series);
          if (newest === undefined) return;
          const others = newest.images.filter(({ shardId }) => shardId !== target);
          const images = [...others, stored];
          await backups.insert(sql, { ...newest, job: jobId, takenAt: new Date(takenAt), images });
        }, signal);
        const all = await database.read((sql) => backups.list(sql, id), signal);
        await describeBackups(context, all);
        return null;
      },
    },
  ];
}
