/** Of an even number of values, the higher one of both in the middle; null if there are no values. */
export function median(values: readonly number[]): number | null {
  return values.toSorted((one, other) => one - other)[Math.floor(values.length / 2)] ?? null;
}
