import { randomUUID } from 'node:crypto';
import type { FileHandle } from 'node:fs/promises';
import { unchangedBlockBytes, type UnchangedBlocks } from '../../../../base/engines/unchanged-blocks.ts';
import { ChunkReader } from './chunk-reader.ts';
import {
  checksumOf,
  chunkBytes,
  chunksPerPart,
  isZero,
  newChecksumKey,
  sortedFiles,
  type ImageFile,
  type ImageFiles,
} from './format.ts';
import { FormerChunks, type StoredChunk } from './former-chunks.ts';
import { ImageStore, type ImagePlace } from './image-store.ts';
import { PackWriter } from './pack-writer.ts';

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

interface ReadFile {
  readonly identity: string;
  /** By number of the chunk; 1 if the former image has the same content there. */
  readonly isSame: Uint8Array;
  /** The other chunks that were read, except those with only zeros. */
  readonly stored: Map<number, StoredChunk>;
}

/** What an early pass has begun, and the storing continues. */
export interface BegunImage {
  /** Id of the image that was compared; undefined if there was none. */
  readonly formerId: string | undefined;
  readonly checksumKey: string;
  /** The stored chunks are in the storage only after its `finish`. */
  readonly packs: PackWriter;
}

export interface EarlySignals {
  /** Ends the reading. */
  readonly stop: AbortSignal;
  /** Also cancels the packs on their way to the storage. */
  readonly signal: AbortSignal;
}

interface Reading extends BegunImage {
  readonly former: FormerChunks;
  readonly stop: AbortSignal;
}

function isUnchanged(blocks: Buffer, chunk: number): boolean {
  const first = Math.floor((chunk * chunkBytes) / unchangedBlockBytes);
  const end = Math.ceil(((chunk + 1) * chunkBytes) / unchangedBlockBytes);
  return end <= blocks.length && blocks.subarray(first, end).every((flag) => flag === 1);
}

/** Limits the memory for their places, and the space that is wasted if the server changes them all. */
const mostStoredChunks = chunksPerPart;

/**
 * Reads marked files while a server still works on their directory, and stores the chunks that the newest image lacks.
 * Afterwards, only the rest has to be read. What the server has written to meanwhile is read completely.
 */
export class EarlyPass {
  readonly #files = new Map<string, ReadFile>();
  /** Storing uses it again, so that this pass needs no further memory. */
  readonly reader: ChunkReader;
  readonly #unchanged: UnchangedBlocks | undefined;
  #begun: BegunImage | undefined;
  /** Number of chunks that may still be stored. */
  #room = 0;

  /** @param unchanged these parts are not read at all, if they refer to the newest image */
  constructor(reader = new ChunkReader(), unchanged?: UnchangedBlocks) {
    this.reader = reader;
    this.#unchanged = unchanged;
  }

  /** Undefined if nothing was read. */
  get begun(): BegunImage | undefined {
    return this.#files.size === 0 ? undefined : this.#begun;
  }

  /** Reads until `stop` is aborted. Never fails: this pass only saves time, and storing meets the same faults. */
  async run(place: ImagePlace, files: ImageFiles, { stop, signal }: EarlySignals): Promise<void> {
    try {
      const all = await sortedFiles(files);
      if (all.length === 0) return;
      const store = new ImageStore(place);
      const image = (await store.images(signal)).at(-1);
      const former = new FormerChunks(store, image, signal);
      const checksumKey = image === undefined ? newChecksumKey() : await former.checksumKey();
      // The chunks of an image without a key need new checksums.
      if (checksumKey === undefined) return;
      this.#begun = { formerId: image?.id, checksumKey, packs: await this.#beginPacks(store, signal) };
      // It does not end with `stop`, because it saves much more time than it takes.
      await this.#markUnchanged(files, all, { checksumKey, former: new FormerChunks(store, image, signal) });
      const reading = { ...this.#begun, former, stop };
      for (const listed of all) {
        stop.throwIfAborted();
        await files.open(listed.path, (file) => this.#read(listed, file, reading));
      }
    } catch {
      // Stopped, or the server has deleted or shortened a file. The results so far are valid.
    }
  }

  /** Resolves when nothing is being stored any more. */
  async settled(): Promise<void> {
    await this.#begun?.packs.settled();
  }

  /**
   * Call it when nothing writes to the file any more.
   * @returns whether a chunk is known to be the one of `storedChunk`, or else the one of the former image
   */
  async knownChunks(path: string, file: FileHandle): Promise<(chunk: number) => boolean> {
    const read = this.#files.get(path);
    if (read === undefined || read.identity !== (await identityIfUnwritten(file))) return () => false;
    return (chunk) => read.isSame[chunk] === 1 || read.stored.has(chunk);
  }

  /** What this pass has stored for a position. The file may have changed since. */
  storedChunk(path: string, number: number): StoredChunk | undefined {
    return this.#files.get(path)?.stored.get(number);
  }

  async #beginPacks(store: ImageStore, signal: AbortSignal): Promise<PackWriter> {
    // Not the id of the image: a repeated pass would overwrite packs that a stored part of its index refers to.
    const id = randomUUID();
    // Only a complete backup deletes unused packs. So backups that fail again and again must not add some each time.
    if (!(await store.hasIncomplete(signal))) {
      await store.putBegun(id, signal);
      this.#room = mostStoredChunks;
    }
    return new PackWriter(store, `${id}/0`, signal);
  }

  async #markUnchanged(
    files: ImageFiles,
    all: readonly ImageFile[],
    { former, checksumKey }: Pick<Reading, 'former' | 'checksumKey'>,
  ): Promise<void> {
    if (this.#unchanged === undefined || this.#unchanged.since !== former.imageId) return;
    const unchanged = new Map(this.#unchanged.files.map(({ path, blocks }) => [path, blocks]));
    for (const { path, bytes } of all.filter((one) => unchanged.has(one.path))) {
      const read = await files.open(path, (file) => this.#begin({ path, bytes }, file));
      if (read === null) continue;
      const blocks = Buffer.from(unchanged.get(path) ?? '', 'base64');
      for (let number = 0; number < Math.floor(bytes / chunkBytes); number += 1) {
        // The former image has no checksum for a chunk of zeros.
        if (isUnchanged(blocks, number) && (await former.find(path, number))?.checksumKey === checksumKey)
          read.isSame[number] = 1;
      }
    }
  }

  /** Null if the file has been written to. */
  async #begin({ path, bytes }: ImageFile, file: FileHandle): Promise<ReadFile | null> {
    const identity = await identityIfUnwritten(file);
    const read = this.#files.get(path);
    if (identity === null || read !== undefined) return read?.identity === identity ? read : null;
    const begun = {
      identity,
      isSame: new Uint8Array(Math.ceil(bytes / chunkBytes)),
      stored: new Map<number, StoredChunk>(),
    };
    this.#files.set(path, begun);
    return begun;
  }

  async #read(
    { path, bytes }: ImageFile,
    file: FileHandle,
    { former, checksumKey, packs, stop }: Reading,
  ): Promise<void> {
    const read = await this.#begin({ path, bytes }, file);
    if (read === null) return;
    const { isSame, stored } = read;
    const isKnown = (chunk: number): boolean => isSame[chunk] === 1;
    await this.reader.read(file, { first: 0, bytes, isKnown }, async ({ number, content }) => {
      stop.throwIfAborted();
      const known = await former.find(path, number);
      if (known !== undefined && known.checksumKey !== checksumKey) return;
      const checksum = isZero(content) ? null : checksumOf(content, checksumKey);
      // An unchanged chunk is only read together with a changed one. If it differs, all files are read.
      if (isKnown(number) && known?.checksum !== checksum)
        for (const other of this.#files.values()) other.isSame.fill(0);
      if (known?.checksum === checksum) isSame[number] = 1;
      else if (checksum !== null && this.#room > 0) {
        this.#room -= 1;
        stored.set(number, { checksum, ...(await packs.add(content)) });
      }
    });
  }
}
