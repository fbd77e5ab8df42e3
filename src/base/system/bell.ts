import { linkedSignal } from '../core/abort.ts';
import { pause } from '../core/timing.ts';

/** Wakes the tasks that wait for a change. */
export class Bell {
  readonly #waiting = new Set<() => void>();
  #rings = 0;

  /** Read it before looking at what may change, so that `after` misses nothing. */
  get rings(): number {
    return this.#rings;
  }

  ring(): void {
    this.#rings += 1;
    for (const wake of this.#waiting) wake();
  }

  /** @returns the function that ends the calls */
  listen(wake: () => void): () => void {
    this.#waiting.add(wake);
    return () => this.#waiting.delete(wake);
  }

  /** Waits until it has rung more often, or the time is over. */
  async after(rings: number, milliseconds: number, signal: AbortSignal): Promise<void> {
    await this.pause(rings, milliseconds, signal);
    signal.throwIfAborted();
  }

  /** The same, but returns without an error if the signal is aborted. */
  async pause(rings: number, milliseconds: number, signal: AbortSignal): Promise<void> {
    if (this.#rings !== rings) return;
    const waiting = linkedSignal(signal);
    const stopListening = this.listen(() => waiting.abort(null));
    await pause(milliseconds, waiting.signal);
    stopListening();
    waiting.release();
  }
}
