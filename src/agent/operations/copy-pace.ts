import { withDeadline } from '../../core/abort.ts';
import type { DataCopies } from '../../engines/engine.ts';
import { readDelay } from '../../engines/mysql/replication/replication-lag.ts';

/** In ms. Short copies are never slowed down. */
const intervalMs = 2000;
const deadlineMs = 2000;
/** In seconds. */
const tolerableLag = 5;
/**
 * A slow copy rests this many times as long as it works. It never stops, because a replica of the other shard cannot apply
 * changes of the tables meanwhile.
 */
const restFactor = 3;

/** How far the server that gets the files is behind its primary. */
export class OwnLag {
  readonly #copies: Pick<DataCopies, 'ask'>;
  #readAt = performance.now();
  #lag = 0;

  constructor(copies: Pick<DataCopies, 'ask'>) {
    this.#copies = copies;
  }

  /** In seconds; 0 while the copy need not be slower. */
  async read(signal: AbortSignal): Promise<number> {
    if (performance.now() - this.#readAt < intervalMs) return this.#lag;
    const delay = await withDeadline(deadlineMs, signal, (within) =>
      this.#copies.ask(readDelay, within),
    ).catch(() => {
      signal.throwIfAborted();
      return null;
    });
    this.#readAt = performance.now();
    // An overloaded server may not answer in time. It is hardly less behind than before.
    if (delay !== null) this.#lag = delay.lag !== null && delay.lag > tolerableLag ? delay.lag : 0;
    return this.#lag;
  }
}

export interface CopyState {
  /** Null: no limit. */
  readonly bytesPerSecond: number | null;
  /** Size of the last piece. */
  readonly pieceBytes: number;
  /** Duration of the last piece. */
  readonly pieceMs: number;
  readonly lag: number;
}

/**
 * How long a copy rests after a piece, in ms. Each piece keeps the limit for itself, so that a copy does not become faster
 * after it was slow.
 */
export function restMs({ bytesPerSecond, pieceBytes, pieceMs, lag }: CopyState): number {
  const aheadMs = bytesPerSecond === null ? 0 : (pieceBytes / bytesPerSecond) * 1000 - pieceMs;
  return Math.max(0, aheadMs, lag > 0 ? restFactor * pieceMs : 0);
}
