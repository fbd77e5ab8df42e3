import { monitorEventLoopDelay, type ELDHistogram } from 'node:perf_hooks';

/** Limits the number of parallel checks when the process is overloaded. */
export interface LoadLimit {
  /** Usable part of the limits, from 0 to 1. */
  share(): number;
}

const resolutionMs = 40;
const readingMs = 250;
/** In ms. If the event loop is late by more than this, fewer parallel checks finish sooner. */
const strainedMs = 120;
const relaxedMs = 60;
const least = 1 / 16;

/** The new share, from the measured delay of the event loop in ms. */
export function nextShare(share: number, lagMs: number): number {
  if (lagMs > strainedMs) return Math.max(least, share / 2);
  return lagMs < relaxedMs ? Math.min(1, share * 1.25) : share;
}

/**
 * Starts with few parallel checks and allows more while the event loop is on time. Otherwise an overloaded
 * manager would miss answers and take healthy nodes for dead.
 */
export class EventLoopLimit implements LoadLimit {
  readonly #delays: ELDHistogram = monitorEventLoopDelay({ resolution: resolutionMs });
  #share = 1 / 2;
  #readAt = performance.now();

  constructor() {
    this.#delays.enable();
  }

  share(): number {
    const now = performance.now();
    if (now - this.#readAt >= readingMs) {
      // Without any sample the event loop has not run in time even once.
      const lagMs =
        this.#delays.count === 0 ? now - this.#readAt : this.#delays.percentile(75) / 1e6 - resolutionMs;
      this.#delays.reset();
      // Nobody asks an idle manager, but its calm time counts.
      const readings = lagMs < relaxedMs ? Math.min(1 / least, (now - this.#readAt) / readingMs) : 1;
      for (let count = 1; count <= readings; count += 1) this.#share = nextShare(this.#share, lagMs);
      this.#readAt = now;
    }
    return this.#share;
  }

  close(): void {
    this.#delays.disable();
  }
}
