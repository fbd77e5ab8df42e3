import { doubledDelayMs } from '../../core/timing.ts';

/** Delays between automatic restarts. They double, and start again after a stable run. */
export class Backoff {
  #failures = 0;

  static readonly firstDelayMs = 250;
  static readonly maximumDelayMs = 60_000;
  /** In ms; a run of this length counts as stable. */
  static readonly stableMs = 60_000;
  /** After this number of failures in a row, an instance is reported as failed. Restarts continue. */
  static readonly failedFrom = 5;

  /** Delay in ms before the next start, after a run of `ranMs`. */
  next(ranMs: number): number {
    if (ranMs >= Backoff.stableMs) this.#failures = 0;
    this.#failures += 1;
    return doubledDelayMs(Backoff, this.#failures);
  }

  get failing(): boolean {
    return this.#failures >= Backoff.failedFrom;
  }

  reset(): void {
    this.#failures = 0;
  }
}
