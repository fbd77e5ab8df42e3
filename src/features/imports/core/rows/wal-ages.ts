import type { Lsn } from './snapshot.ts';

/** In ms; without a newer sample the source counts as silent. */
const silenceMs = 10_000;
const mostSamples = 1000;

/**
 * When the source's WAL had which length. This shows the lag also while nothing arrives, as when the source reads a large
 * transaction. Times are in ms, of any steady clock.
 */
export class WalAges {
  #samples: { readonly lsn: Lsn; readonly at: number }[] = [];
  #heardAt = -Infinity;

  add(lsn: Lsn, at: number): void {
    this.#heardAt = at;
    if (this.#samples.at(-1)?.lsn !== lsn) this.#samples.push({ lsn, at });
    if (this.#samples.length > mostSamples)
      this.#samples = this.#samples.filter((_, place) => place % 2 === 0);
  }

  /** The least age of the WAL behind this place; null if it is unknown. */
  ageBehind(lsn: Lsn, now: number): number | null {
    this.#samples = this.#samples.filter((sample) => sample.lsn > lsn);
    return now - this.#heardAt > silenceMs ? null : Math.round(now - (this.#samples[0]?.at ?? now));
  }
}
