import { atTable } from '../../../../base/engines/mysql/at-table.ts';
import { requireLastCopy, type CopyToken } from './copy-token.ts';
import {
  averageBytes,
  deleteRange,
  highestKey,
  measureRange,
  nextKey,
  rangeMs,
  readColumns,
  readRange,
  replaceRows,
  within,
  type Key,
  type KeyRange,
  type Row,
  type TableColumns,
} from '../../../../base/engines/mysql/key-ranges.ts';
import { digestOf } from '../../../../base/engines/mysql/table-digest.ts';
import type { TableName } from '../../../../base/engines/mysql/user-tables.ts';
import { EngineSqlError } from '../../../../base/engines/sql-error.ts';
import type { SqlParameter, SqlSession } from '../../../../base/engines/sql.ts';
import { mostBytes } from '../../../../base/changes/pipeline/batch-size.ts';
import { copyRows, type RowSource, type Size } from '../../../../base/changes/pipeline/copy.ts';

/** One worker. */
export interface SessionPair {
  readonly source: SqlSession;
  readonly target: SqlSession;
}

interface RangeCopyOptions {
  /** A session with the source that finds the ranges. */
  readonly guide: SqlSession;
  readonly workers: readonly SessionPair[];
  readonly own: CopyToken;
  /** Called by a worker after each piece. May wait, to keep a limit. */
  readonly written: (piece: Size & { readonly ms: number }) => Promise<void>;
  readonly signal: AbortSignal;
}

export interface CopiedTable {
  readonly from: TableName;
  readonly to: TableName;
}

/** What all ranges of a table have in common. */
interface Pass extends CopiedTable {
  readonly own: CopyToken;
  readonly columns: TableColumns;
  /** The highest key at the source when the pass began. Later rows are left to the next pass: there may always be more. */
  readonly end: Key | null;
}

/** ER_LOCK_DEADLOCK. Two workers may replace rows with the same unique value. */
const deadlock = 1213;
const mostDeadlocks = 20;

/** Values are copied as texts, so both servers must read them in the same way. */
export async function prepareSession(session: SqlSession): Promise<void> {
  await session.query(
    "SET SESSION transaction_isolation = 'READ-COMMITTED', time_zone = '+00:00', sql_mode = 'STRICT_ALL_TABLES,NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES'",
  );
}

/**
 * Makes tables equal to their originals on another server, range by range. Ranges that are equal already are only read. If
 * the originals change meanwhile, another pass is necessary.
 */
export function copyInRanges(
  { guide, workers, own, written, signal }: RangeCopyOptions,
  table: CopiedTable,
): Promise<void> {
  const { from } = table;
  return atTable(from, async () => {
    const columns = await readColumns(guide, from);
    const pass = { ...table, own, columns, end: await highestKey(guide, from, columns) };
    await copyRows({
      source: keyRanges(guide, pass),
      targets: workers.map((pair) => ({ write: (range: KeyRange) => copyRange(pair, pass, range) })),
      bytesOfRow: await averageBytes(guide, from),
      written,
      signal,
    });
  });
}

/** Together the ranges contain all possible keys, so also rows that only the copy has are found. */
export const keyRanges = (
  session: SqlSession,
  { from, columns, end }: Pick<Pass, 'from' | 'columns' | 'end'>,
): RowSource<Key, KeyRange> => ({
  async next(after, count) {
    const upTo = await nextKey(session, from, { columns, after, upTo: end, count });
    return { rows: { after, upTo }, upTo };
  },
});

/** The range without rows that were added during the pass. */
const known = ({ end }: Pick<Pass, 'end'>, { after, upTo }: KeyRange): KeyRange => ({
  after,
  upTo: upTo ?? end,
});

async function* copyRange(
  { source, target }: SessionPair,
  pass: Pass,
  range: KeyRange,
): AsyncGenerator<Size> {
  const { from, to, columns } = pass;
  const there = await digestOf(target, to, within(columns, range));
  const isEmpty = there.startsWith('0 ');
  if (!isEmpty && there === (await digestOf(source, from, within(columns, known(pass, range))))) return;
  // In pieces of their own, because the copy may have many more rows here than the source has now.
  if (!isEmpty)
    for await (const piece of pieces(target, { from: to, columns, end: null }, range))
      await writeOwn(target, pass, () => deleteRange(target, to, within(columns, piece)));
  for await (const piece of pieces(source, pass, range)) {
    const rows = await readRange(source, from, { columns, where: within(columns, known(pass, piece)) });
    await writeOwn(target, pass, () => replaceRows(target, to, { columns, rows }));
    if (rows.length > 0) yield { rows: rows.length, bytes: bytesOf(rows) };
  }
}

/** Halves the range until its pieces are small enough. */
async function* pieces(
  source: SqlSession,
  pass: Pick<Pass, 'from' | 'columns' | 'end'>,
  range: KeyRange,
): AsyncGenerator<KeyRange> {
  const { from, columns } = pass;
  const { after, upTo } = known(pass, range);
  const { count, bytes } = await measureRange(source, from, {
    columns,
    where: within(columns, { after, upTo }),
  });
  const middle =
    bytes <= mostBytes || count < 2
      ? null
      : await nextKey(source, from, { columns, after, upTo, count: Math.floor(count / 2) });
  if (middle === null) {
    yield range;
    return;
  }
  yield* pieces(source, pass, { after, upTo: middle });
  yield* pieces(source, pass, { after: middle, upTo: range.upTo });
}

/** One transaction, which fails if a later copy has begun. */
async function writeOwn(target: SqlSession, { own }: Pass, write: () => Promise<void>): Promise<void> {
  for (let deadlocks = 0; ; deadlocks += 1) {
    try {
      await target.query('START TRANSACTION');
      await requireLastCopy(target, own);
      await write();
      await target.query('COMMIT', { timeoutMs: rangeMs });
      return;
    } catch (error) {
      if (!(error instanceof EngineSqlError) || error.errno !== deadlock || deadlocks === mostDeadlocks)
        throw error;
    }
  }
}

const bytesOf = (rows: readonly Row[]): number =>
  rows.reduce((sum, row) => sum + row.reduce<number>((length, value) => length + sizeOf(value), 0), 0);

const sizeOf = (value: SqlParameter): number =>
  typeof value === 'string' || value instanceof Uint8Array ? value.length + 4 : 8;
