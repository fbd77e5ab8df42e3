import type { BackupImage } from '../../../base/core/backups/description.ts';
import type { BackupSeries } from '../../../base/core/backups/folders.ts';

interface OneBackup extends Pick<BackupSeries, 'series'> {
  readonly storage: string;
  readonly takenAt: Date;
  readonly trial: { readonly error: string } | null;
}

/**
 * The backup with which the restore of a time begins; undefined if all backups are later. If the newest one
 * before this time has failed its test restore, an older one may be better, because the binary logs after it
 * lead to the same time. But this is only so within one series and storage: the logs of the former series end
 * where the next one begins.
 * @param backups of one cluster, newest first
 * @param until in µs since 1970
 */
export function backupForTime<Backup extends OneBackup>(
  backups: readonly Backup[],
  until: number,
): Backup | undefined {
  const earlier = backups.filter(({ takenAt }) => takenAt.getTime() * 1000 <= until);
  const [newest] = earlier;
  const sameLogs = earlier.filter(
    ({ series, storage }) => series === newest?.series && storage === newest.storage,
  );
  return sameLogs.find(({ trial }) => trial === null || trial.error === '') ?? newest;
}

/**
 * The first image of a shard, or of the metadata, after a time. The next backup may have an older one: it can share the image
 * of the metadata, and a move adds only that of its new shard.
 * @param backups of one cluster, newest first
 * @param until in µs since 1970
 */
export function imageAfter<Backup extends { readonly images: readonly BackupImage[] }>(
  backups: readonly Backup[],
  shard: number,
  until: number,
): { readonly backup: Backup; readonly image: BackupImage } | undefined {
  return backups
    .flatMap((backup) => backup.images.map((image) => ({ backup, image })))
    .findLast(({ image }) => image.shardId === shard && Date.parse(image.takenAt) * 1000 > until);
}
