import { rangesOf, type RowSource } from './copy.ts';

interface Comparison<Key, Rows, Difference> {
  readonly source: RowSource<Key, Rows>;
  /** Where the target differs from these rows. */
  readonly differing: (rows: Rows) => Promise<readonly Difference[]>;
  /**
   * For tables that change meanwhile: follows the changes, and returns the differences that they do not explain. It is also
   * called regularly without any, so that the target does not fall behind.
   */
  readonly confirm?: (suspects: readonly Difference[]) => Promise<readonly Difference[]>;
}

const rowsAtOnce = 1000;
const confirmMs = 3000;

/** Compares a table with its copy range by range. Returns the first differences; none if they are equal. */
export async function firstDifferences<Key, Rows, Difference>({
  source,
  differing,
  confirm,
}: Comparison<Key, Rows, Difference>): Promise<readonly Difference[]> {
  const suspects: Difference[] = [];
  let confirmAt = performance.now() + confirmMs;
  for await (const { rows, upTo } of rangesOf(source, null, () => rowsAtOnce)) {
    suspects.push(...(await differing(rows)));
    const isDue = upTo === null || suspects.length >= rowsAtOnce || performance.now() > confirmAt;
    if (confirm !== undefined && !isDue) continue;
    const found = confirm === undefined ? suspects : await confirm(suspects.splice(0));
    if (found.length > 0) return found;
    confirmAt = performance.now() + confirmMs;
  }
  return [];
}
