import {
  checksumOf,
  chunkBytes,
  chunksPerPart,
  isZero,
  newChecksumKey,
  sortedFiles,
  type ImageFile,
  type ImageFiles,
  type IndexPart,
  type Manifest,
  type Segment,
} from './format.ts';
import { EarlyPass } from './early-pass.ts';
import { FormerChunks, type StoredChunk } from './former-chunks.ts';
import { ImageStore, type ImagePlace, type StoredImage } from './image-store.ts';
import { PackWriter } from './pack-writer.ts';

export interface ImageOrder {
  /** Identifies this state of the files. A call with the id of an interrupted one continues it. */
  readonly id: string;
  /** They do not change any more. */
  readonly files: ImageFiles;
  /** Its `run` must have ended. */
  readonly early?: EarlyPass;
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
  const former = new FormerChunks(store, earlier.at(-1), signal);
  const early = usablePass(order.early, former);
  // With the same key, one checksum of each chunk is enough.
  const checksumKey = early.begun?.checksumKey ?? (await former.checksumKey()) ?? newChecksumKey();
  const storing = new Storing({ store, id: order.id, checksumKey, signal }, order, early);
  try {
    return await storing.run(former);
  } finally {
    // After an error, the caller may delete the files or close the vault.
    await storing.settled();
  }
}

/** A pass that has compared another image is of no use. */
const usablePass = (early: EarlyPass | undefined, former: FormerChunks): EarlyPass =>
  early?.begun !== undefined && early.begun.formerId === former.imageId
    ? early
    : new EarlyPass(early?.reader);

/** A position in the sequence of all files. */
interface Position {
  readonly path: string;
  readonly chunk: number;
}

/** What all parts of a new image have in common. */
interface NewImage {
  readonly store: ImageStore;
  readonly id: string;
  readonly checksumKey: string;
  readonly signal: AbortSignal;
}

class Storing {
  readonly #image: NewImage;
  readonly #order: ImageOrder;
  readonly #early: EarlyPass;
  #part: PartWriter;
  #newBytes = 0;

  constructor(image: NewImage, order: ImageOrder, early: EarlyPass) {
    this.#image = image;
    this.#order = order;
    this.#early = early;
    this.#part = new PartWriter(image, 0, early.begun?.packs);
  }

  async run(former: FormerChunks): Promise<StoredImage> {
    const { id, files, facts, report } = this.#order;
    const { store, signal } = this.#image;
    const begin = await this.#resume();
    const all = await sortedFiles(files);
    const total = all.reduce((sum, { bytes }) => sum + bytes, 0);
    let done = 0;
    for (const file of all) {
      if (file.path >= begin.path) {
        const before = done;
        const first = file.path === begin.path ? begin.chunk : 0;
        await this.#storeFile(file, first, former, (bytes) => report(before + bytes, total));
      }
      done += file.bytes;
    }
    report(total, total);
    const parts = await this.#part.finish();
    const manifest: Manifest = { format: 1, ...facts, parts, bytes: total, newBytes: this.#newBytes };
    await store.putManifest(id, manifest, signal);
    return { id, ...manifest };
  }

  async settled(): Promise<void> {
    await this.#part.packs.settled();
  }

  /** Continues after the last index part that an interrupted call has stored. */
  async #resume(): Promise<Position> {
    const { store, id, signal } = this.#image;
    const count = await store.storedParts(id, signal);
    if (count === 0) return { path: '', chunk: 0 };
    this.#part = new PartWriter(this.#image, count, this.#early.begun?.packs);
    const last = (await store.part(id, count - 1, signal)).segments.at(-1);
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
    await this.#order.files.open(path, async (file) => {
      const isKnown = await this.#early.knownChunks(path, file);
      let next = first;
      const keepUntil = async (end: number): Promise<void> => {
        for (; next < end; next += 1) await this.#keepChunk({ path, bytes, number: next }, former);
      };
      await this.#early.reader.read(file, { first, bytes, isKnown }, async ({ number, content }) => {
        this.#image.signal.throwIfAborted();
        await keepUntil(number);
        await this.#storeChunk({ path, bytes, number }, content, former);
        next += 1;
        report(number * chunkBytes + content.length);
      });
      await keepUntil(count);
    });
  }

  /** Adds a chunk that only the early pass has read. */
  async #keepChunk(at: ChunkPosition, former: FormerChunks): Promise<void> {
    if (this.#part.isFull) this.#part = await this.#part.next();
    const stored = this.#early.storedChunk(at.path, at.number);
    if (stored !== undefined) {
      this.#newBytes += Math.min(chunkBytes, at.bytes - at.number * chunkBytes);
      return this.#part.add(at, stored);
    }
    const known = await former.find(at.path, at.number);
    if (known?.checksumKey !== this.#image.checksumKey)
      throw new Error(`the former image lacks the compared chunk ${String(at.number)} of ${at.path}`);
    this.#part.add(at, known);
  }

  async #storeChunk(at: ChunkPosition, content: Buffer, former: FormerChunks): Promise<void> {
    if (this.#part.isFull) this.#part = await this.#part.next();
    this.#part.add(at, isZero(content) ? 0 : await this.#stored(at, content, former));
  }

  async #stored(
    { path, number }: ChunkPosition,
    content: Buffer,
    former: FormerChunks,
  ): Promise<StoredChunk> {
    const { checksumKey } = this.#image;
    const checksum = checksumOf(content, checksumKey);
    const known = await former.find(path, number);
    if (known !== undefined) {
      const comparable =
        known.checksumKey === checksumKey ? checksum : checksumOf(content, known.checksumKey);
      if (comparable === known.checksum) return { checksum, pack: known.pack, offset: known.offset };
    }
    this.#newBytes += content.length;
    const stored = this.#early.storedChunk(path, number);
    return stored?.checksum === checksum ? stored : { checksum, ...(await this.#part.packs.add(content)) };
  }
}

interface ChunkPosition {
  readonly path: string;
  /** Size of the whole file. */
  readonly bytes: number;
  readonly number: number;
}

/** Writes one object of the index and its new packs. */
class PartWriter {
  readonly packs: PackWriter;
  readonly #image: NewImage;
  readonly #number: number;
  readonly #names = new Map<string, number>();
  readonly #segments: Segment[] = [];
  #count = 0;

  /** @param begun has packs that this part or later ones refer to */
  constructor(image: NewImage, number: number, begun?: PackWriter) {
    this.#image = image;
    this.#number = number;
    this.packs = begun ?? new PackWriter(image.store, `${image.id}/${String(number)}`, image.signal);
  }

  get isFull(): boolean {
    return this.#count >= chunksPerPart;
  }

  /** @param chunk null for a file without content */
  add({ path, bytes, number }: ChunkPosition, chunk: 0 | null | StoredChunk): void {
    let segment = this.#segments.at(-1);
    if (segment?.path !== path) {
      segment = { path, bytes, first: number, chunks: [] };
      this.#segments.push(segment);
    }
    if (chunk === null) return;
    this.#count += 1;
    segment.chunks.push(chunk === 0 ? 0 : [chunk.checksum, this.#indexOf(chunk.pack), chunk.offset]);
  }

  #indexOf(pack: string): number {
    const known = this.#names.get(pack) ?? this.#names.size;
    this.#names.set(pack, known);
    return known;
  }

  async next(): Promise<PartWriter> {
    return new PartWriter(this.#image, await this.finish());
  }

  /**
   * Stores the packs before the part that refers to them.
   * @returns the number of parts so far
   */
  async finish(): Promise<number> {
    await this.packs.finish();
    const { store, id, checksumKey, signal } = this.#image;
    const part: IndexPart = { checksumKey, packs: [...this.#names.keys()], segments: this.#segments };
    await store.putPart(id, this.#number, part, signal);
    return this.#number + 1;
  }
}
