import { join } from 'node:path';
import Type, { type Static } from 'typebox';
import { BackupPlace, Retained } from '../../core/operations.ts';
import { keptImages } from '../../../../base/core/backups/retention.ts';
import type { Json } from '../../../../base/core/json.ts';
import { sharedAbort } from '../../../../base/core/shared-abort.ts';
import { filesOfCopy } from '../../../../base/engines/mysql/copies/data-copies.ts';
import { UnchangedBlocks } from '../../../../base/engines/unchanged-blocks.ts';
import { ChunkReader, type Rest } from '../../vault/image/chunk-reader.ts';
import { EarlyPass, markAsUnwritten } from '../../vault/image/early-pass.ts';
import type { ImageFile, ImageFiles } from '../../vault/image/format.ts';
import { ImageStore, type ImagePlace, type StoredImage } from '../../vault/image/image-store.ts';
import { storeImage } from '../../vault/image/store-image.ts';
import { withBackupPlace } from './backup-place.ts';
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

export const CopyOrder = Type.Object({
  ...StoreOrder.properties,
  /** Of the copy, which may still be tested. */
  directory: Type.String(),
  /** Size of its files before the test. */
  bytes: Type.Number(),
  unchanged: Type.Optional(UnchangedBlocks),
  /** Decrypts the place. */
  secret: Type.String(),
});
export type CopyOrder = Static<typeof CopyOrder>;

/** See `DataCopy`. */
export const TestedCopy = Type.Object({
  id: Type.String(),
  version: Type.String(),
  takenAt: Type.String(),
  gtids: Type.String(),
});
export type TestedCopy = Static<typeof TestedCopy>;

/** In bytes. Marking and reading a smaller file early would not save time. */
const smallestEarlyBytes = 4 * 1024 * 1024;

/** The files of a server's own tables are in no folder, and each start writes to them. */
const isLargeTable = ({ path, bytes }: ImageFile): boolean =>
  path.includes('/') && path.endsWith('.ibd') && bytes >= smallestEarlyBytes;

/** Lets `storeCopy` begin while the copy is tested. Call it before the test. */
export async function prepareCopy(directory: string): Promise<Pick<CopyOrder, 'directory' | 'bytes'>> {
  const files = filesIn(directory);
  const all = await files.list();
  for (const { path } of all.filter(isLargeTable)) await files.open(path, markAsUnwritten);
  return { directory, bytes: all.reduce((sum, { bytes }) => sum + bytes, 0) };
}

export interface CopyStoring {
  /** Resolves when the files of the copy no longer change. */
  readonly testing: Promise<TestedCopy>;
  readonly rest: Rest;
  readonly report: (done: number, total: number) => void;
}

/** Stores a copy of a server's data as an image, and deletes images that are too old. */
export async function storeCopy(
  { place, retention, needed, secret, ...copy }: CopyOrder,
  storing: CopyStoring,
  signal: AbortSignal,
): Promise<Json> {
  return withBackupPlace(place, secret, async (opened) => {
    const image = await storeFiles(opened, copy, storing, signal);
    const store = new ImageStore(opened);
    const images = await store.images(signal);
    const kept = new Set(keptImages(images, retention, new Date()));
    for (const one of images) if (needed.includes(one.id)) kept.add(one);
    await store.removeOthers([...kept], signal);
    return { ...image, kept: [...kept].map((one) => one.id) };
  });
}

async function storeFiles(
  place: ImagePlace,
  { directory, unchanged }: Pick<CopyOrder, 'directory' | 'unchanged'>,
  { testing, rest, report }: CopyStoring,
  signal: AbortSignal,
): Promise<StoredImage> {
  const early = new EarlyPass(new ChunkReader(rest), unchanged);
  const stop = sharedAbort();
  const reading = early.run(place, filesIn(directory, isLargeTable), { stop: stop.signal, signal });
  const endReading = (): Promise<void> => {
    stop.abort();
    return reading;
  };
  try {
    const { id, version, takenAt, gtids } = await testing;
    await endReading();
    const order = { id, files: filesIn(directory), facts: { version, takenAt, gtids }, early, report };
    return await storeImage(place, order, signal);
  } finally {
    await endReading();
    await early.settled();
  }
}

const filesIn = (directory: string, isWanted: (file: ImageFile) => boolean = () => true): ImageFiles =>
  imageFiles(async () =>
    (await filesOfCopy(directory))
      .filter(isWanted)
      .map((one) => ({ ...one, file: join(directory, one.path) })),
  );
