import { quoteIdentifier } from '../../../../../base/engines/postgres/quote.ts';
import { numberOf, textOf, type SqlSession } from '../../../../../base/engines/sql.ts';
import type { SourceTable } from '../../../core/source-table.ts';
import { columnList } from './source-tables.ts';

/** A table on one side, in a transaction with a snapshot. */
export interface ComparedSide {
  readonly session: SqlSession;
  /** As SQL. */
  readonly rows: string;
}

/** Rows by the first digits of their digests. Sums do not depend on the order of the rows, so no collation matters. */
export type Buckets = ReadonlyMap<string, { readonly count: number; readonly sum: string }>;

/** In ms, for reading one table. */
const timeoutMs = 2 * 86_400_000;
const bucketDigits = 3;
const mostListedRows = 50_000;
const shownCharacters = 80;

/** Also of generated columns, which the cluster has computed itself. */
const digestOf = ({ columns }: SourceTable): string =>
  `md5(convert_to(ROW(${columnList(columns, 'entry.')})::text, 'UTF8'))`;

export async function readBuckets({ session, rows }: ComparedSide, table: SourceTable): Promise<Buckets> {
  const found = await session.query(
    `SELECT left(digest, ${String(bucketDigits)}) COLLATE "C" AS bucket, count(*) AS count,
            sum(('x' || right(digest, 16))::bit(64)::bigint)::text AS sum
       FROM (SELECT ${digestOf(table)} AS digest FROM ${rows} AS entry OFFSET 0) AS digests GROUP BY 1`,
    { timeoutMs },
  );
  return new Map(
    found.map((row) => [textOf(row, 'bucket'), { count: numberOf(row, 'count'), sum: textOf(row, 'sum') }]),
  );
}

export const rowsIn = (buckets: Buckets): number =>
  [...buckets.values()].reduce((sum, { count }) => sum + count, 0);

export function differentBucket(one: Buckets, other: Buckets): string | undefined {
  return [...one.keys(), ...other.keys()].find((bucket) => {
    const [left, right] = [one.get(bucket), other.get(bucket)];
    return left?.count !== right?.count || left?.sum !== right?.sum;
  });
}

/** The key of a row that the two sides have not equally often; undefined if none is found. */
export async function differentKey(
  sides: readonly [ComparedSide, ComparedSide],
  table: SourceTable,
  bucket: string,
): Promise<string | undefined> {
  if (table.key === null) return undefined;
  const key = `left(ROW(${table.key.map((name) => `entry.${quoteIdentifier(name)}`).join(', ')})::text, ${String(shownCharacters)})`;
  const [one = [], other = []] = await Promise.all(
    sides.map(({ session, rows }) =>
      session.rows(
        `SELECT ${digestOf(table)} AS digest, ${key} AS key FROM ${rows} AS entry
          WHERE starts_with(${digestOf(table)}, $1) LIMIT ${String(mostListedRows)}`,
        [bucket],
        { timeoutMs },
      ),
    ),
  );
  if (Math.max(one.length, other.length) === mostListedRows) return undefined;
  const unpaired = new Map(one.map((row) => [textOf(row, 'digest'), textOf(row, 'key')]));
  for (const row of other) if (!unpaired.delete(textOf(row, 'digest'))) return textOf(row, 'key');
  return [...unpaired.values()][0];
}
