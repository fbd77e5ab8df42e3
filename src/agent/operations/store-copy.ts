import { join } from 'node:path';
import Type, { type Static } from 'typebox';
import { keptImages } from '../../core/backup/retention.ts';
import type { Json } from '../../core/json.ts';
import { filesOfCopy } from '../../engines/mysql/data-copies.ts';
import { ImageStore } from '../../vault/image/image-store.ts';
import { storeImage, type ImageFiles } from '../../vault/image/store-image.ts';
import { BackupPlace, Retained, withBackupPlace } from './backup-place.ts';
import { imageFiles } from './image-files.ts';

/** What of a backup does not depend on the server that is copied. */
export const StoreOrder = Type.Object({
  place: BackupPlace,
  retention: Retained,
  /** Images that must be kept regardless of their age. */
  needed: Type.Array(Type.String()),
  /** True for ordinary backups, which give way to applications. False for urgent ones, and for the image of a move of tables. */
  canWait: Type.Optional(Type.Boolean()),
});

/** See `DataCopy`. */
const Copy = Type.Object({
  id: Type.String(),
  directory: Type.String(),
  version: Type.String(),
  takenAt: Type.String(),
  gtids: Type.String(),
});

export const CopyOrder = Type.Object({
  ...StoreOrder.properties,
  copy: Copy,
  /** Decrypts the place. */
  secret: Type.String(),
});
export type CopyOrder = Static<typeof CopyOrder>;

/** Stores a copy of a server's data as an image, and deletes images that are too old. */
export async function storeCopy(
  { place, retention, needed, copy, secret }: CopyOrder,
  report: (done: number, total: number) => void,
  signal: AbortSignal,
): Promise<Json> {
  const { id, directory, ...facts } = copy;
  return withBackupPlace(place, secret, async (opened) => {
    const image = await storeImage(opened, { id, files: filesIn(directory), facts, report }, signal);
    const store = new ImageStore(opened);
    const images = await store.images(signal);
    const kept = new Set(keptImages(images, retention, new Date()));
    for (const one of images) if (needed.includes(one.id)) kept.add(one);
    await store.removeOthers([...kept], signal);
    return { ...image, kept: [...kept].map((one) => one.id) };
  });
}

const filesIn = (directory: string): ImageFiles =>
  imageFiles(async () =>
    (await filesOfCopy(directory)).map((one) => ({ ...one, file: join(directory, one.path) })),
  );
