import type { BackupImage } from './description.ts';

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
