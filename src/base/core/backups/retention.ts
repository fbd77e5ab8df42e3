import type { BackupImage } from './description.ts';
import type { BackupSeries } from './folders.ts';

/** Which backups of a server group are kept. */
export interface Retention {
  /** Every moment of the last `days` days can be restored. */
  readonly days: number;
  /** At least this number of images is kept, regardless of age. */
  readonly images: number;
}

export const defaultRetention: Retention = { days: 7, images: 2 };

/** For work that does not forget the backups of which it would delete images. */
export const keepAll: Retention = { days: 36_500, images: 1 };

const dayMs = 86_400_000;

/** The first moment that can still be restored. */
export const beginOf = ({ days }: Pick<Retention, 'days'>, now: Date): Date =>
  new Date(now.getTime() - days * dayMs);

/**
 * The images that must be kept, including the one before the start of the retention time. `takenAt`: ISO
 * 8601.
 */
export function keptImages<Image extends { readonly takenAt: string }>(
  images: readonly Image[],
  retention: Retention,
  now: Date,
): readonly Image[] {
  const newestFirst = images.toSorted((a, b) => Date.parse(b.takenAt) - Date.parse(a.takenAt));
  const begin = beginOf(retention, now);
  const before = newestFirst.findIndex(({ takenAt }) => new Date(takenAt) <= begin);
  const needed = before === -1 ? newestFirst.length : before + 1;
  return newestFirst.slice(0, Math.max(retention.images, needed));
}

/** A folder to which a backup has just stored an image. */
interface StoredFolder {
  readonly folder: string;
  /** Ids of all images that it has now. */
  readonly kept: readonly string[];
}

/**
 * Whether one of the images was deleted because it was too old. Other folders have not changed: a deleted
 * shard has no new images, and its old ones are needed to restore earlier times. If a younger image is
 * missing, the storage may be incomplete only for now, e.g. because a file system is not mounted.
 * @param begin the first moment that can still be restored
 */
export function hasOutdatedImage(
  images: readonly Pick<BackupImage, 'folder' | 'image' | 'takenAt'>[],
  stored: readonly StoredFolder[],
  begin: Date,
): boolean {
  return images.some(
    ({ folder, image, takenAt }) =>
      new Date(takenAt) <= begin && stored.some((one) => one.folder === folder && !one.kept.includes(image)),
  );
}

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
