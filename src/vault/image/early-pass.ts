import type { FileHandle } from 'node:fs/promises';
import { ChunkReader } from './chunk-reader.ts';
import { checksumOf } from './chunk-sums.ts';
import { chunkBytes } from './format.ts';
import { FormerChunks } from './former-chunks.ts';
import { sortedFiles, type ImageFile, type ImageFiles } from './image-files.ts';
import { ImageStore, type ImagePlace } from './image-store.ts';

/**
 * Sets the modification time to 1970, so that any later write shows. Two recent times could not be told apart on a file
 * system with a coarse clock. Call it while no other process writes to the file.
 */
export const markAsUnwritten = (file: FileHandle): Promise<void> => file.utimes(0, 0);

/** Null if the file has been written to since `markAsUnwritten`. A file can also be replaced by a renamed one. */
async function identityIfUnwritten(file: FileHandle): Promise<string | null> {
  const { mtimeNs, ino, size } = await file.stat({ bigint: true });
  return mtimeNs === 0n ? `${String(ino)} ${String(size)}` : null;
}

interface ComparedFile {
  readonly identity: string;
  /** By number of the chunk; 1 if the former image has the same content there. */
  readonly isSame: Uint8Array;
}

interface Comparing {
  readonly former: FormerChunks;
  /** Of the checksums of the new image. */
  readonly key: string;
  readonly stop: AbortSignal;
}

/**
 * Compares marked files with the newest image while a server still works on their directory. Afterwards, only the other
 * chunks have to be read. What the server has written to meanwhile is read completely.
 */
export class EarlyComparison {
  readonly #files = new Map<string, ComparedFile>();
  /** Storing uses it again, so that the comparison needs no further memory. */
  readonly reader: ChunkReader;
  #image: string | undefined;

  constructor(reader = new ChunkReader()) {
    this.reader = reader;
  }

  /** Compares until `stop` is aborted. Never fails: the comparison only saves time, and storing meets the same faults. */
  async run(place: ImagePlace, files: ImageFiles, stop: AbortSignal): Promise<void> {
    try {
      const store = new ImageStore(place);
      const image = (await store.images(stop)).at(-1);
      this.#image = image?.id;
      const former = new FormerChunks(store, image, stop);
      const key = await former.checksumKey();
      // The chunks of an image without a key need new checksums.
      if (key === undefined) return;
      for (const listed of await sortedFiles(files)) {
        stop.throwIfAborted();
        if ((await former.find(listed.path, 0)) === undefined) continue;
        await files.open(listed.path, (file) => this.#compare(listed, file, { former, key, stop }));
      }
    } catch {
      // Stopped, or the server has deleted or shortened a file. The results so far are valid.
    }
  }

  /**
   * Call it when nothing writes to the file any more.
   * @param image id of the former image
   * @returns whether a chunk is known to be the same as in this image
   */
  async sameChunks(
    image: string | undefined,
    path: string,
    file: FileHandle,
  ): Promise<(chunk: number) => boolean> {
    const compared = image === this.#image ? this.#files.get(path) : undefined;
    if (compared === undefined || compared.identity !== (await identityIfUnwritten(file))) return () => false;
    return (chunk) => compared.isSame[chunk] === 1;
  }

  async #compare(
    { path, bytes }: ImageFile,
    file: FileHandle,
    { former, key, stop }: Comparing,
  ): Promise<void> {
    const identity = await identityIfUnwritten(file);
    if (identity === null) return;
    const isSame = new Uint8Array(Math.ceil(bytes / chunkBytes));
    this.#files.set(path, { identity, isSame });
    await this.reader.read(file, { first: 0, bytes }, async ({ number, content }) => {
      stop.throwIfAborted();
      const known = await former.find(path, number);
      if (known?.checksumKey === key && known.checksum === checksumOf(content, key)) isSame[number] = 1;
    });
  }
}
