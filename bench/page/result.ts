import { median, percentile } from '../support/statistics.ts';
import type { Figures } from '../support/targets.ts';

type Row = readonly string[];

/** What docs/reference/benchmarks.md shows of a run. */
export interface Result {
  /** The first row is the head. */
  readonly table: readonly Row[];
  /** A second table, below the method. */
  readonly details?: readonly Row[];
  /** Sizes and rounds, in whole sentences. */
  readonly method: string;
  /** For the README. It has only numbers that are also in the table or in the method. */
  readonly headline?: string;
  /** Wrong answers and wrong rows. With one of them, the command fails and publishes nothing. */
  readonly faults?: readonly string[];
}

export const notMeasured = 'not measured';

/** A figure with about three digits. */
export function shown(value: number | undefined): string {
  if (value === undefined || !Number.isFinite(value)) return notMeasured;
  const size = Math.abs(value);
  const digits = [10, 100].filter((limit) => size < limit).length;
  return value.toLocaleString('en-US', { maximumFractionDigits: digits });
}

/** `218 (330)` */
export const medianAndHighest = (values: readonly number[]): string =>
  `${shown(median(values))} (${shown(percentile(values, 100))})`;

/** `1 round`, `5 rounds` */
export const roundsOf = (count: number): string => `${String(count)} round${count === 1 ? '' : 's'}`;

/** A table with one figure in each row. @param names of the figures, by the title of their row */
export const figureTable = (figures: Figures, names: Readonly<Record<string, string>>): readonly Row[] => [
  ['what', 'measured'],
  ...Object.entries(names).map(([title, name]) => [title, shown(figures[name])]),
];
