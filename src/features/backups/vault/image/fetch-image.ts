import { mkdir, open } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { WorkerPool } from '../../../../base/core/worker-pool.ts';
import { freeBuffer } from '../../../../base/vault/free-buffer.ts';
import { checksumOf, chunkBytes, type IndexPart } from './format.ts';
import { ChunkWriter, type PlacedChunk } from './chunk-writer.ts';
import { ImageStore, type ImagePlace } from './image-store.ts';

/** Number of packs fetched in parallel; each needs about three times its size in memory. */
const packsAtOnce = 4;

interface WantedChunk {
  readonly path: string;
  readonly position: number;
  readonly length: number;
  readonly checksum: string;
  readonly checksumKey: string | undefined;
  readonly offset: number;
}

interface FetchedPack {
  readonly name: string;
  readonly pack: Buffer;
}

export interface FetchOrder {
  readonly id: string;
  /** Target directory: empty, and writable for nobody else. Nothing is written to it after the end of `fetchImage`. */
  readonly directory: string;
  readonly report: (done: number, total: number) => void;
}

/**
 * Writes the files of an image and checks each chunk. The caller flushes the files if they must survive a crash.
 * @throws KlusterError backup_damaged
 */
export async function fetchImage(place: ImagePlace, order: FetchOrder, signal: AbortSignal): Promise<void> {
  const store = new ImageStore(place);
  const { parts, bytes } = await store.manifest(order.id, signal);
  const writers = new WorkerPool(ChunkWriter.several(packsAtOnce));
  let done = 0;
  for (let number = 0; number < parts; number += 1) {
    const part = await store.part(order.id, number, signal);
    await makeFiles(part, order.directory);
    await writers.each(chunksByPack(part), async (writer, [name, chunks]) => {
      signal.throwIfAborted();
      const fetched = { name, pack: await store.pack(name, signal) };
      for (const [path, own] of Map.groupBy(chunks, (chunk) => chunk.path)) {
        const placed = own.map((chunk) => checkedChunk(place, fetched, chunk));
        await writer.write(join(order.directory, path), placed);
      }
      freeBuffer(fetched.pack);
      done += chunks.reduce((sum, { length }) => sum + length, 0);
      order.report(done, bytes);
    });
  }
  order.report(bytes, bytes);
}

/** @throws KlusterError backup_damaged */
function checkedChunk(
  { vault, folder }: ImagePlace,
  { name, pack }: FetchedPack,
  chunk: WantedChunk,
): PlacedChunk {
  const content = pack.subarray(chunk.offset, chunk.offset + chunk.length);
  if (content.length === chunk.length && checksumOf(content, chunk.checksumKey) === chunk.checksum)
    return { position: chunk.position, content };
  throw new KlusterError(
    'backup_damaged',
    `${vault.description}: ${folder}/packs/${name} lacks data of ${chunk.path}`,
  );
}

/** Creates all files with their full length. Parts that are not written are zeros. */
async function makeFiles({ segments }: IndexPart, directory: string): Promise<void> {
  for (const { path, bytes, first } of segments) {
    if (!isInside(path))
      throw new KlusterError('backup_damaged', `${JSON.stringify(path)} is not a file name`);
    if (first > 0) continue;
    await mkdir(dirname(join(directory, path)), { recursive: true, mode: 0o700 });
    const file = await open(join(directory, path), 'wx', 0o600);
    try {
      await file.truncate(bytes);
    } finally {
      await file.close();
    }
  }
}

/**
 * Whether a path stays within the directory. Somebody with write access to the vault could have changed the
 * index.
 */
const isInside = (path: string): boolean =>
  path !== '' && !path.includes('\0') && path.split('/').every((name) => !['', '.', '..'].includes(name));

function chunksByPack({
  checksumKey,
  packs,
  segments,
}: IndexPart): ReadonlyMap<string, readonly WantedChunk[]> {
  const wanted = new Map<string, WantedChunk[]>();
  for (const { path, bytes, first, chunks } of segments) {
    for (const [index, chunk] of chunks.entries()) {
      if (chunk === 0) continue;
      const [checksum, pack, offset] = chunk;
      const name = packs[pack];
      if (name === undefined) throw new KlusterError('backup_damaged', `${path} names no pack`);
      const position = (first + index) * chunkBytes;
      const length = Math.min(chunkBytes, bytes - position);
      const others = wanted.get(name) ?? [];
      others.push({ path, position, length, checksum, checksumKey, offset });
      wanted.set(name, others);
    }
  }
  return wanted;
}
