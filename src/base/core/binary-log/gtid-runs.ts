import { GtidSet } from '../gtid-set.ts';
import type { GtidEvent } from './gtid-events.ts';

type Gtid = Pick<GtidEvent, 'source' | 'number'>;

/** Collects the GTIDs of a log, most of which are consecutive. */
export class GtidRuns {
  readonly #runs: { readonly source: string; readonly first: number; last: number }[] = [];

  add({ source, number }: Gtid): void {
    const run = this.#runs.at(-1);
    if (run !== undefined && this.continuesWith({ source, number })) run.last = number;
    else this.#runs.push({ source, first: number, last: number });
  }

  continuesWith({ source, number }: Gtid): boolean {
    const run = this.#runs.at(-1);
    return run?.source === source && run.last + 1 === number;
  }

  toSet(): GtidSet {
    const parts = this.#runs.map(({ source, first, last }) => `${source}:${String(first)}-${String(last)}`);
    return GtidSet.parse(parts.join(','));
  }
}
