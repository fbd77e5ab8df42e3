/** For the first transaction, when the size of the rows is unknown. */
const fewestRows = 50;
const mostRows = 2000;
const wantedBytes = 1024 * 1024;
/** Larger pieces are divided, because they must fit into memory, and into a transaction of a group. */
export const mostBytes = 8 * 1024 * 1024;

/** For rows of about this size; 0: it is unknown. */
export const rowsOfSize = (bytes: number): number =>
  bytes === 0 ? fewestRows : Math.max(1, Math.min(Math.floor(wantedBytes / bytes), mostRows));

/**
 * Number of rows for the next transaction, so that it has about the intended size; at most twice the last number.
 * @param bytes size of the last `rows` rows
 */
export function fittingCount(rows: number, bytes: number): number {
  const fitting = Math.floor((wantedBytes / Math.max(1, bytes)) * rows);
  return Math.max(1, Math.min(fitting, rows * 2, mostRows));
}

interface TextRow {
  readonly values: readonly (string | null)[];
}

export const bytesOfRows = (rows: readonly TextRow[]): number =>
  rows.reduce(
    (sum, { values }) => sum + values.reduce((length, value) => length + (value?.length ?? 0) + 8, 0),
    0,
  );

/** Divides rows that are larger than expected, so that each piece has at most `mostBytes`, or only one row. */
export function* smallPieces<Row extends TextRow>(rows: readonly Row[]): Generator<readonly Row[]> {
  let [start, bytes] = [0, 0];
  for (const [index, row] of rows.entries()) {
    const own = bytesOfRows([row]);
    if (index > start && bytes + own > mostBytes) {
      yield rows.slice(start, index);
      [start, bytes] = [index, 0];
    }
    bytes += own;
  }
  if (start < rows.length) yield rows.slice(start);
}
