import { pause } from '../../core/timing.ts';

const mebibyte = 1024 * 1024;

/** Slows a transfer down. A transfer that was slower for a while does not catch up. */
export class RateLimit {
  /** May be changed at any time. */
  mibPerSecond = Infinity;
  /** In ms of `performance.now`; until then, the bytes so far have used up the limit. */
  #usedUntil = 0;

  /** Waits until these bytes, which have just been transferred, fit the limit. */
  async pass(bytes: number): Promise<void> {
    const now = performance.now();
    this.#usedUntil = Math.max(now, this.#usedUntil + (1000 * bytes) / mebibyte / this.mibPerSecond);
    if (this.#usedUntil > now && this.mibPerSecond !== Infinity) await pause(this.#usedUntil - now);
  }
}
