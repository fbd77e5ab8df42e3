import type { Metric } from '../core/metrics.ts';

/** Finds a number in metrics; null if it is missing. */
export type Look = (metrics: ReadonlyMap<string, Metric>) => number | null;

/** How a figure is calculated from metrics. */
export type FigureSource =
  | { readonly as: 'value'; readonly look: Look }
  /** The increase per second. */
  | { readonly as: 'rate'; readonly look: Look }
  /** The percentage of the increase of `whole` that is not the increase of `part`. */
  | { readonly as: 'rest'; readonly part: Look; readonly whole: Look }
  /** The percentage of the increase of `whole` that is the increase of `part`. */
  | { readonly as: 'share'; readonly part: Look; readonly whole: Look }
  /** In ms; the duration that this part of the new values of a histogram of seconds does not exceed. */
  | { readonly as: 'percentile'; readonly histogram: string; readonly part: number };

export type FigureSources<Name extends string> = Readonly<Record<Name, FigureSource>>;

/** Values of a metric; only samples whose label has one of the given values, if there are any. */
function valuesOf(
  metric: Metric | undefined,
  label?: string,
  ...wanted: readonly string[]
): readonly number[] {
  const samples = metric?.samples ?? [];
  const chosen =
    label === undefined ? samples : samples.filter(({ labels }) => wanted.includes(labels?.[label] ?? ''));
  return chosen.map(({ value }) => value);
}

/** The sum of the samples of a metric. */
export const total =
  (name: string, label?: string, ...wanted: readonly string[]): Look =>
  (metrics) => {
    const values = valuesOf(metrics.get(name), label, ...wanted);
    return values.length === 0 ? null : values.reduce((sum, value) => sum + value, 0);
  };

/** The highest or lowest sample of a metric. */
export const extreme =
  (choose: 'max' | 'min', name: string): Look =>
  (metrics) => {
    const values = valuesOf(metrics.get(name));
    return values.length === 0 ? null : Math[choose](...values);
  };

/** The number of values in a histogram. */
export const observations =
  (name: string): Look =>
  (metrics) =>
    metrics.get(name)?.samples.find(({ suffix }) => suffix === '_count')?.value ?? null;

/** The increase of a counter since the last reading; null if it is unknown. */
type Increase = (key: string, count: number | null) => number | null;

/**
 * In seconds; null without new values. Like histogram_quantile of Prometheus, it assumes that the values of a bucket are
 * spread evenly.
 */
function percentileOf(metric: Metric | undefined, part: number, increase: Increase): number | null {
  const buckets = (metric?.samples ?? [])
    .filter(({ suffix }) => suffix === '_bucket')
    .map(({ labels: { le = '' } = {}, value }) => ({ bound: Number(le), count: increase(le, value) }));
  const rank = part * (buckets.at(-1)?.count ?? 0);
  let below = { bound: 0, count: 0 };
  for (const { bound, count } of buckets) {
    if (count === null || rank === 0) return null;
    // The last bucket has no end.
    if (!Number.isFinite(bound)) return below.bound;
    if (count >= rank)
      return below.bound + ((bound - below.bound) * (rank - below.count)) / (count - below.count);
    below = { bound, count };
  }
  return null;
}

/** Calculates figures from consecutive readings of the same metrics. */
export class FigureMeter<Name extends string> {
  readonly #sources: FigureSources<Name>;
  #counts = new Map<string, number>();
  #at = 0;

  constructor(sources: FigureSources<Name>) {
    this.#sources = sources;
  }

  /** @param now in ms, on a monotonic clock */
  read(metrics: readonly Metric[], now: number): Readonly<Record<string, number | null>> {
    const found = new Map(metrics.map((metric) => [metric.name, metric]));
    const before = this.#counts;
    const seconds = (now - this.#at) / 1000;
    this.#counts = new Map();
    this.#at = now;
    const increase: Increase = (key, count) => {
      if (count === null) return null;
      this.#counts.set(key, count);
      const last = before.get(key);
      // After a restart of the server its counters begin again.
      return last === undefined || count < last ? null : count - last;
    };
    const figures: Record<string, number | null> = {};
    for (const [name, source] of Object.entries<FigureSource>(this.#sources)) {
      if (source.as === 'value') {
        figures[name] = source.look(found);
      } else if (source.as === 'rate') {
        const more = increase(name, source.look(found));
        figures[name] = more === null || seconds <= 0 ? null : more / seconds;
      } else if (source.as === 'percentile') {
        const ofBucket: Increase = (bound, count) => increase(`${name} ${bound}`, count);
        const value = percentileOf(found.get(source.histogram), source.part, ofBucket);
        figures[name] = value === null ? null : value * 1000;
      } else {
        const part = increase(`${name} part`, source.part(found));
        const whole = increase(`${name} whole`, source.whole(found));
        const share = part === null || whole === null ? null : shareOf(part, whole);
        figures[name] = share === null || source.as === 'share' ? share : 100 - share;
      }
    }
    return figures;
  }
}

function shareOf(part: number, whole: number): number {
  return whole <= 0 ? 0 : Math.min(100, (100 * part) / whole);
}
