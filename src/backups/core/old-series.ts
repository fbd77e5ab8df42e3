import type { BackupSeries } from './folders.ts';
import { beginOf } from './retention.ts';

interface OneBackup extends BackupSeries {
  readonly storage: string;
  readonly takenAt: Date;
  /** Set for backups of another installation; only that one may delete them. */
  readonly importedId: number | null;
  readonly trial: { readonly error: string } | null;
  /** For how many days its cluster can be restored. */
  readonly days: number;
}

/**
 * Backups that are no longer needed and that no later backup would delete: those of deleted clusters and of
 * ended series. `clusters`: names of the existing clusters.
 */
export function leftBackups<Backup extends OneBackup>(
  all: readonly Backup[],
  clusters: ReadonlySet<string>,
  now: Date,
): readonly Backup[] {
  const isOlder = ({ takenAt }: OneBackup, days: number): boolean => takenAt < beginOf({ days }, now);
  const own = all.filter(({ importedId }) => importedId === null);
  return own.filter((backup) => {
    const ofCluster = own.filter(({ clusterName }) => clusterName === backup.clusterName);
    // Twice the time, because the last image of a deleted cluster may be old.
    if (!clusters.has(backup.clusterName)) return ofCluster.every((one) => isOlder(one, 2 * one.days));
    const isSame = (one: Backup): boolean => one.series === backup.series && one.storage === backup.storage;
    const later = ofCluster.filter((one) => !isSame(one) && one.takenAt > backup.takenAt);
    // Only when the later series covers the whole retention time, and one of its backups was restored as a
    // test.
    const reaches = later.some((one) => isOlder(one, one.days));
    return reaches && later.some(({ trial }) => trial?.error === '');
  });
}
