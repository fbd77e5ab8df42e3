import { doubledDelayMs, pause } from '../../base/core/timing.ts';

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

/**
 * Plans the restarts of an instance whose process has ended. The delays grow while it does not keep running.
 */
export class RestartTimer {
  readonly #restart: (cancelled: AbortSignal) => Promise<void>;
  readonly #backoff = new Backoff();
  #timer: AbortController | null = null;

  /** `cancelled`: aborted when a later request replaces the restart while it waits. */
  constructor(restart: (cancelled: AbortSignal) => Promise<void>) {
    this.#restart = restart;
  }

  get isPending(): boolean {
    return this.#timer !== null;
  }

  get isFailing(): boolean {
    return this.#backoff.failing;
  }

  /** Call it after an explicit start: earlier failures no longer count. */
  reset(): void {
    this.#backoff.reset();
  }

  /**
   * Plans a restart after a run of this many ms. Null: the process itself asked for a restart, so it happens
   * at once.
   */
  scheduleAfter(ranMs: number | null): void {
    this.#schedule(ranMs === null ? 0 : this.#backoff.next(ranMs));
  }

  /** Restarts earlier, because the reason for the failures may be gone. */
  hurry(): void {
    if (!this.isPending) return;
    this.#backoff.reset();
    this.#schedule(0);
  }

  cancel(): void {
    this.#timer?.abort();
    this.#timer = null;
  }

  /** Call it when the restart begins. */
  begun(): void {
    this.#timer = null;
  }

  #schedule(delayMs: number): void {
    this.cancel();
    const timer = new AbortController();
    this.#timer = timer;
    void pause(delayMs, timer.signal).then(() =>
      timer.signal.aborted ? undefined : this.#restart(timer.signal),
    );
  }
}
