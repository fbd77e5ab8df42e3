import type { FileHandle } from 'node:fs/promises';
import { ChunkReader } from './chunk-reader.ts';
import { fingerprintsWith, hashOf } from './chunk-sums.ts';
import { chunkBytes, chunksPerPart, type IndexPart, type Manifest, type Segment } from './format.ts';
import { FormerChunks, type StoredChunk } from './former-chunks.ts';
import { ImageStore, type ImagePlace, type StoredImage } from './image-store.ts';
import { PackWriter } from './pack-writer.ts';

export interface ImageFile {
  /** Relative to the directory, with `/`. */
  readonly path: string;
  readonly bytes: number;
}

/** The files of a directory that does not change any more. */
export interface ImageFiles {
  list(): Promise<readonly ImageFile[]>;
  open<T>(path: string, work: (file: FileHandle) => Promise<T>): Promise<T>;
}

export interface ImageOrder {
  /** Identifies this state of the files. A call with the id of an interrupted one continues it. */
  readonly id: string;
  readonly files: ImageFiles;
  /** Of this machine. Unchanged chunks are recognised faster if the former image was stored with the same secret. */
  readonly secret: string;
  readonly facts: Pick<Manifest, 'version' | 'takenAt' | 'gtids'>;
  /** Called with the bytes of finished files and of all files. */
  readonly report: (done: number, total: number) => void;
}

/** Stores an image of a directory. Chunks of the newest image are not stored again. */
export async function storeImage(
  place: ImagePlace,
  order: ImageOrder,
  signal: AbortSignal,
): Promise<StoredImage> {
  const store = new ImageStore(place);
  const earlier = await store.images(signal);
  const known = earlier.find(({ id }) => id === order.id);
  if (known !== undefined) return known;
  const storing = new Storing(store, order, signal);
  try {
    return await storing.run(earlier.at(-1));
  } finally {
    // After an error, the caller may delete the files or close the vault.
    await storing.settled();
  }
}

/** A position in the sequence of all files. */
interface Position {
  readonly path: string;
  readonly chunk: number;
}

class Storing {
  readonly #store: ImageStore;
  readonly #order: ImageOrder;
  readonly #signal: AbortSignal;
  readonly #reader = new ChunkReader();
  readonly #fingerprintOf: (chunk: Buffer) => string;
  #part: PartWriter;
  #newBytes = 0;

  constructor(store: ImageStore, order: ImageOrder, signal: AbortSignal) {
    this.#store = store;
    this.#order = order;
    this.#fingerprintOf = fingerprintsWith(order.secret);
    this.#signal = signal;
    this.#part = new PartWriter(store, order.id, 0, signal);
  }

  async run(former: StoredImage | undefined): Promise<StoredImage> {
    const { id, files, facts, report } = this.#order;
    const chunks = new FormerChunks(this.#store, former, this.#signal);
    const begin = await this.#resume();
    const all = (await files.list()).toSorted((a, b) => (a.path < b.path ? -1 : 1));
    const total = all.reduce((sum, { bytes }) => sum + bytes, 0);
    let done = 0;
    for (const file of all) {
      if (file.path >= begin.path) {
        const before = done;
        const first = file.path === begin.path ? begin.chunk : 0;
        await this.#storeFile(file, first, chunks, (bytes) => report(before + bytes, total));
      }
      done += file.bytes;
    }
    report(total, total);
    const parts = await this.#part.finish();
    const manifest: Manifest = { format: 1, ...facts, parts, bytes: total, newBytes: this.#newBytes };
    await this.#store.putManifest(id, manifest, this.#signal);
    return { id, ...manifest };
  }

  async settled(): Promise<void> {
    await this.#part.packs.settled();
  }

  /** Continues after the last index part that an interrupted call has stored. */
  async #resume(): Promise<Position> {
    const { id } = this.#order;
    const count = await this.#store.storedParts(id, this.#signal);
    if (count === 0) return { path: '', chunk: 0 };
    this.#part = new PartWriter(this.#store, id, count, this.#signal);
    const last = (await this.#store.part(id, count - 1, this.#signal)).segments.at(-1);
    return last === undefined
      ? { path: '', chunk: 0 }
      : { path: last.path, chunk: last.first + last.chunks.length };
  }

  async #storeFile(
    { path, bytes }: ImageFile,
    first: number,
    former: FormerChunks,
    report: (bytes: number) => void,
  ): Promise<void> {
    const count = Math.ceil(bytes / chunkBytes);
    // Empty files are restored too.
    if (count === 0) this.#part.add({ path, bytes, number: 0 }, null);
    if (first >= count) return;
    await this.#order.files.open(path, (file) =>
      this.#reader.read(file, { first, bytes }, async (chunk) => {
        this.#signal.throwIfAborted();
        await this.#storeChunk({ path, bytes, number: chunk.number }, chunk.content, former);
        report(chunk.number * chunkBytes + chunk.content.length);
      }),
    );
  }

  async #storeChunk(at: ChunkPosition, content: Buffer, former: FormerChunks): Promise<void> {
    if (this.#part.isFull) this.#part = await this.#part.next();
    const isZero = content.equals(zeros.subarray(0, content.length));
    this.#part.add(at, isZero ? 0 : await this.#stored(content, await former.find(at.path, at.number)));
  }

  /** @param known the chunk at the same position of the former image */
  async #stored(content: Buffer, known: StoredChunk | undefined): Promise<StoredChunk> {
    const fingerprint = this.#fingerprintOf(content);
    if (known?.fingerprint === fingerprint) return known;
    const hash = hashOf(content);
    if (known?.hash === hash) return { ...known, fingerprint };
    this.#newBytes += content.length;
    return { hash, fingerprint, ...(await this.#part.packs.add(content)) };
  }
}

const zeros = Buffer.alloc(chunkBytes);

interface ChunkPosition {
  readonly path: string;
  /** Size of the whole file. */
  readonly bytes: number;
  readonly number: number;
}

/** Writes one object of the index and its new packs. */
class PartWriter {
  readonly packs: PackWriter;
  readonly #store: ImageStore;
  readonly #image: string;
  readonly #number: number;
  readonly #signal: AbortSignal;
  readonly #names = new Map<string, number>();
  readonly #segments: Required<Segment>[] = [];
  #count = 0;

  constructor(store: ImageStore, image: string, number: number, signal: AbortSignal) {
    this.#store = store;
    this.#image = image;
    this.#number = number;
    this.#signal = signal;
    this.packs = new PackWriter(store, `${image}/${String(number)}`, signal);
  }

  get isFull(): boolean {
    return this.#count >= chunksPerPart;
  }

  /** @param chunk null for a file without content */
  add({ path, bytes, number }: ChunkPosition, chunk: 0 | null | StoredChunk): void {
    let segment = this.#segments.at(-1);
    if (segment?.path !== path) {
      segment = { path, bytes, first: number, chunks: [], fingerprints: [] };
      this.#segments.push(segment);
    }
    if (chunk === null) return;
    this.#count += 1;
    segment.chunks.push(chunk === 0 ? 0 : [chunk.hash, this.#indexOf(chunk.pack), chunk.offset]);
    segment.fingerprints.push(chunk === 0 ? '' : chunk.fingerprint);
  }

  #indexOf(pack: string): number {
    const known = this.#names.get(pack) ?? this.#names.size;
    this.#names.set(pack, known);
    return known;
  }

  async next(): Promise<PartWriter> {
    return new PartWriter(this.#store, this.#image, await this.finish(), this.#signal);
  }

  /**
   * Stores the packs before the part that refers to them.
   * @returns the number of parts so far
   */
  async finish(): Promise<number> {
    await this.packs.finish();
    const part: IndexPart = { packs: [...this.#names.keys()], segments: this.#segments };
    await this.#store.putPart(this.#image, this.#number, part, this.#signal);
    return this.#number + 1;
  }
}
