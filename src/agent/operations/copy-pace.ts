import { withDeadline } from '../../base/core/abort.ts';
import type { DataCopies } from '../../base/engines/engine.ts';
import { readDelay } from '../../base/engines/mysql/replication/replication-lag.ts';

/** In ms. Short copies are never slowed down. */
const intervalMs = 2000;
const deadlineMs = 2000;
/** In seconds. */
const tolerableLag = 5;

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
