/** `9.7.4` and `9.7.4-2` → 9, 7, 4. */
function numbersOf(version: string): readonly number[] {
  return (/^\d+(?:\.\d+)*/.exec(version)?.[0] ?? '0').split('.').map(Number);
}

/** Negative if `a` is older. Compares number by number; missing numbers count as 0. */
export function compareVersions(a: string, b: string): number {
  const [first, second] = [numbersOf(a), numbersOf(b)];
  for (let index = 0; index < Math.max(first.length, second.length); index += 1) {
    const difference = (first[index] ?? 0) - (second[index] ?? 0);
    if (difference !== 0) return difference;
  }
  return 0;
}

/** Whether `version` is `minimum` or newer. */
export const isAtLeast = (version: string, minimum: string): boolean =>
  compareVersions(version, minimum) >= 0;

/** Undefined for an empty list. */
export const newestOf = (versions: readonly string[]): string | undefined =>
  versions.toSorted(compareVersions).at(-1);

/** Whether `version` begins with the numbers of `wanted`: 8.4.2 matches 8, 8.4 and 8.4.2, but not 8.4.20. */
export function matchesVersion(version: string, wanted: string): boolean {
  const have = numbersOf(version);
  return numbersOf(wanted).every((number, index) => have[index] === number);
}

/** One to three numbers, such as `17`, `8.4` or `9.7.4`. */
export const versionPattern = /^\d{1,4}(?:\.\d{1,4}){0,2}$/;
