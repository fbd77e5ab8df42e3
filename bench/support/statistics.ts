/** NaN without values. */
export function median(values: readonly number[]): number {
  const sorted = values.toSorted((one, other) => one - other);
  const middle = (sorted.length - 1) / 2;
  return ((sorted[Math.floor(middle)] ?? Number.NaN) + (sorted[Math.ceil(middle)] ?? Number.NaN)) / 2;
}

/** The smallest value that is not exceeded by `percent` of the values; NaN without values. */
export function percentile(values: readonly number[], percent: number): number {
  const sorted = values.toSorted((one, other) => one - other);
  return sorted[Math.max(0, Math.ceil((sorted.length * percent) / 100) - 1)] ?? Number.NaN;
}

export function rounded(value: number, digits: number): number {
  return Number(value.toFixed(digits));
}

/** Median and range in seconds: `5.12 (4.80–5.91)`. The values are in ms. */
export function secondsWithRange(milliseconds: readonly number[]): string {
  if (milliseconds.length === 0) return '–';
  const shown = (value: number): string => (value / 1000).toFixed(2);
  const [low, high] = [Math.min(...milliseconds), Math.max(...milliseconds)];
  return `${shown(median(milliseconds))} (${shown(low)}–${shown(high)})`;
}

/** The median of each figure over the rounds that have it. */
export function medians(
  rounds: readonly Readonly<Record<string, number>>[],
): Readonly<Record<string, number>> {
  const names = new Set(rounds.flatMap((round) => Object.keys(round)));
  return Object.fromEntries(
    [...names].map((name) => [name, median(rounds.flatMap((round) => round[name] ?? []))]),
  );
}
