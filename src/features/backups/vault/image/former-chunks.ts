import type { IndexPart, Segment } from './format.ts';
import type { ImageStore, StoredImage } from './image-store.ts';

export interface StoredChunk {
  readonly checksum: string;
  readonly pack: string;
  readonly offset: number;
}

export interface FormerChunk extends StoredChunk {
  readonly checksumKey: string | undefined;
}

/**
 * Finds chunks in an earlier image. Requests must come in the order of files and positions, so that the index
 * is read only once and in parts.
 */
export class FormerChunks {
  readonly imageId: string | undefined;
  readonly #segments: AsyncGenerator<{ readonly part: IndexPart; readonly segment: Segment }>;
  #at: { readonly part: IndexPart; readonly segment: Segment } | null | undefined;

  constructor(store: ImageStore, image: StoredImage | undefined, signal: AbortSignal) {
    this.imageId = image?.id;
    this.#segments = segmentsOf(store, image, signal);
  }

  /** The key of the first checksums, if there is one. Call it before `find`. */
  async checksumKey(): Promise<string | undefined> {
    if (this.#at === undefined) await this.#next();
    return this.#at?.part.checksumKey;
  }

  /** Undefined if the earlier image has no such chunk, or only zeros there. */
  async find(path: string, number: number): Promise<FormerChunk | undefined> {
    if (this.#at === undefined) await this.#next();
    while (this.#at !== null && this.#at !== undefined && isBefore(this.#at.segment, path, number))
      await this.#next();
    const { segment, part } = this.#at ?? {};
    if (segment?.path !== path || number < segment.first) return undefined;
    const chunk = segment.chunks[number - segment.first];
    if (chunk === undefined || chunk === 0) return undefined;
    const [checksum, pack, offset] = chunk;
    const name = part?.packs[pack];
    return name === undefined ? undefined : { checksum, checksumKey: part?.checksumKey, pack: name, offset };
  }

  async #next(): Promise<void> {
    const next = await this.#segments.next();
    this.#at = next.done === true ? null : next.value;
  }
}

const isBefore = (segment: Segment, path: string, number: number): boolean =>
  segment.path < path || (segment.path === path && segment.first + segment.chunks.length <= number);

async function* segmentsOf(store: ImageStore, image: StoredImage | undefined, signal: AbortSignal) {
  for (let number = 0; number < (image?.parts ?? 0); number += 1) {
    const part = await store.part(image?.id ?? '', number, signal);
    for (const segment of part.segments) yield { part, segment };
  }
}
