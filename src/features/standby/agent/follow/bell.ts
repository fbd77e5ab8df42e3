import { linkedSignal } from '../../../../base/core/abort.ts';
import { pause } from '../../../../base/core/timing.ts';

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

  /** Waits until it has rung more often, or the time is over. */
  async after(rings: number, milliseconds: number, signal: AbortSignal): Promise<void> {
    if (this.#rings === rings) {
      const waiting = linkedSignal(signal);
      const wake = (): void => waiting.abort(null);
      this.#waiting.add(wake);
      await pause(milliseconds, waiting.signal);
      this.#waiting.delete(wake);
      waiting.release();
    }
    signal.throwIfAborted();
  }
}
