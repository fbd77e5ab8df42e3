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
