import { pause } from '../../core/timing.ts';
import { Backoff } from './backoff.ts';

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
