import type { Static } from 'typebox';
import { folderOf } from '../../../../base/core/backups/folders.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { describeBackups } from './describe.ts';
import { seriesOf, type BackedUpCluster, type storedImage } from './prepared.ts';
import { requireImages } from './require-images.ts';

export interface ShardImage extends Static<typeof storedImage> {
  readonly shardId: number;
  readonly name: string;
}

/**
 * Records a backup with new images of some shards. The other shards keep the images of the newest backup, with binary logs
 * that continue from them. Can be repeated.
 */
export async function addImages(
  context: Context,
  cluster: BackedUpCluster & { readonly clusterId: number },
  added: readonly ShardImage[],
): Promise<void> {
  const { services, signal, jobId } = context;
  const { backups, database } = services.catalog;
  const series = seriesOf(cluster);
  const stored = added.map(({ shardId, name, id: image, takenAt, bytes, newBytes }) => {
    return { shardId, name, folder: folderOf(services, series, name), image, takenAt, bytes, newBytes };
  });
  await requireImages(context, cluster.storage, stored);
  const takenAt = new Date(Math.max(...stored.map((image) => Date.parse(image.takenAt))));
  await database.write(async (sql) => {
    const found = await backups.list(sql, cluster.clusterId);
    const newest = found.find((one) => one.storage === cluster.storage && one.series === series.series);
    if (newest === undefined) return;
    const others = newest.images.filter(({ shardId }) => stored.every((one) => one.shardId !== shardId));
    await backups.insert(sql, { ...newest, job: jobId, takenAt, images: [...others, ...stored] });
  }, signal);
  const all = await database.read((sql) => backups.list(sql, cluster.clusterId), signal);
  await describeBackups(
    context,
    all.filter(({ storage }) => storage === cluster.storage),
  );
}
