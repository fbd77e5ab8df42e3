import { availableParallelism } from 'node:os';
import { Budget } from '../budget.ts';
import type { SealedObject } from '../sealed-folder.ts';
import { packBytes } from './format.ts';
import type { ImageStore } from './image-store.ts';

/** Number of packs compressed in parallel; each needs up to twice its size in memory. */
const compressedAtOnce = Math.min(4, availableParallelism() + 1);
/** In bytes; compressed packs on their way to the storage. */
const sentBytes = 16 * 1024 * 1024;
/** Many at once, because a remote storage needs time for each, and a disk for each flush. */
const sentAtOnce = 8;

/** The place of a chunk after its pack is stored. */
export interface ChunkPlace {
  readonly pack: string;
  readonly offset: number;
}

interface CompressedPack {
  readonly sealed: SealedObject;
  /** Its part of the room for packs on their way to the storage. */
  readonly share: number;
}

/**
 * Collects chunks in packs. Full packs are compressed and stored in the background, while the caller reads the next
 * chunks. `add` waits when the storage is slower, so the memory does not depend on the size of the image.
 */
export class PackWriter {
  readonly #store: ImageStore;
  /**
   * The packs of an index part are `<prefix>-0`, `<prefix>-1` …. They are overwritten when the part is stored
   * again.
   */
  readonly #prefix: string;
  readonly #signal: AbortSignal;
  readonly #compressing = new Budget(compressedAtOnce);
  readonly #sending = new Budget(sentBytes);
  readonly #running = new Set<Promise<void>>();
  #failure: { readonly error: unknown } | null = null;
  /** Chunks of the next pack; null if there are none. */
  #pack: Buffer | null = null;
  /** Memory of compressed packs. New memory would have to be cleared by the system for each pack. */
  readonly #spare: Buffer[] = [];
  #filled = 0;
  #number = 0;

  constructor(store: ImageStore, prefix: string, signal: AbortSignal) {
    this.#store = store;
    this.#prefix = prefix;
    this.#signal = signal;
  }

  /** Copies the chunk. */
  async add(chunk: Buffer): Promise<ChunkPlace> {
    if (this.#filled + chunk.length > packBytes) await this.#send();
    const place = { pack: this.#name, offset: this.#filled };
    this.#pack ??= this.#spare.pop() ?? Buffer.allocUnsafeSlow(packBytes);
    chunk.copy(this.#pack, this.#filled);
    this.#filled += chunk.length;
    return place;
  }

  /** Resolves when everything is stored. */
  async finish(): Promise<void> {
    if (this.#filled > 0) await this.#send();
    await this.settled();
    this.#throwFailure();
  }

  /** Resolves when nothing is being stored any more, also after an error. */
  async settled(): Promise<void> {
    await Promise.all(this.#running);
  }

  get #name(): string {
    return `${this.#prefix}-${String(this.#number)}`;
  }

  async #send(): Promise<void> {
    await this.#compressing.take(1);
    this.#throwFailure();
    if (this.#pack !== null) {
      const running = this.#upload(this.#name, this.#pack, this.#filled);
      this.#running.add(running);
      void running.finally(() => this.#running.delete(running));
    }
    this.#pack = null;
    this.#filled = 0;
    this.#number += 1;
  }

  async #upload(name: string, pack: Buffer, filled: number): Promise<void> {
    try {
      const { sealed, share } = await this.#compress(name, pack, filled);
      try {
        if (this.#failure === null) await this.#store.putPack(sealed, this.#signal);
      } finally {
        this.#sending.give(share);
      }
    } catch (error) {
      this.#failure ??= { error };
    }
  }

  /** Ends when there is room for the result, so that a slow storage also stops the compression. */
  async #compress(name: string, pack: Buffer, filled: number): Promise<CompressedPack> {
    try {
      const sealed = await this.#store.sealPack(name, pack.subarray(0, filled));
      this.#spare.push(pack);
      const share = Math.max(sealed.content.length, sentBytes / sentAtOnce);
      await this.#sending.take(share);
      return { sealed, share };
    } finally {
      this.#compressing.give(1);
    }
  }

  #throwFailure(): void {
    if (this.#failure !== null) throw this.#failure.error;
  }
}
