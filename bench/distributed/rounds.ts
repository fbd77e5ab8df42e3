import { shown } from '../page/result.ts';
import { median, medians } from '../support/statistics.ts';
import type { Figures } from '../support/targets.ts';

export interface Timing {
  readonly rounds: number;
  /** Of each run. */
  readonly seconds: number;
}

/** Each measures a rate for that long. By the name of the figure. */
export type Runs = Map<string, (seconds: number) => Promise<number>>;

/** The names of a dividend and its divisor, by the name of their ratio. */
export type Ratios = Readonly<Record<string, readonly [string, string]>>;

/** Runs all in turn, after a short round that fills the caches. Ratios are left out if one of their figures is. */
export async function alternate(runs: Runs, { rounds, seconds }: Timing, ratios: Ratios): Promise<Figures> {
  for (const run of runs.values()) await run(Math.ceil(seconds / 6));
  const seen: Figures[] = [];
  while (seen.length < rounds) {
    const round: Record<string, number> = {};
    for (const [name, run] of runs) {
      round[name] = await run(seconds);
      console.error(`${name}: ${shown(round[name])}`);
    }
    seen.push(round);
  }
  const quotients = Object.entries(ratios)
    .filter(([, names]) => names.every((name) => runs.has(name)))
    .map(([name, [above, below]]): [string, number] => [
      name,
      median(seen.map((round) => (round[above] ?? Number.NaN) / (round[below] ?? Number.NaN))),
    ]);
  return { ...medians(seen), ...Object.fromEntries(quotients) };
}

/** Says how long a preparation has taken. */
export async function announced<T>(what: string, work: () => Promise<T>): Promise<T> {
  const begun = performance.now();
  const result = await work();
  console.error(`${what} in ${shown((performance.now() - begun) / 1000)} s`);
  return result;
}
