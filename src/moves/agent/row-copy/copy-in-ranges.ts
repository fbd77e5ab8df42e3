import type { WorkerPool } from '../../../core/worker-pool.ts';
import { atTable } from '../../../engines/mysql/at-table.ts';
import { requireLastCopy, type CopyToken } from '../../engines/mysql/copy-token.ts';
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
} from '../../../engines/mysql/key-ranges.ts';
import { digestOf } from '../../../engines/mysql/table-digest.ts';
import type { TableName } from '../../../engines/mysql/user-tables.ts';
import { EngineSqlError } from '../../../engines/sql-error.ts';
import type { SqlParameter, SqlSession } from '../../../engines/sql.ts';
import { fittingCount, mostBytes, rowsOfSize } from './batch-size.ts';

/** One worker. */
export interface SessionPair {
  readonly source: SqlSession;
  readonly target: SqlSession;
}

interface RangeCopyOptions {
  /** A session with the source that finds the ranges. */
  readonly guide: SqlSession;
  readonly workers: WorkerPool<SessionPair>;
  readonly own: CopyToken;
  /** Called by a worker after each piece, in ms. May wait, to keep a limit. */
  readonly rest: (piece: { readonly bytes: number; readonly ms: number }) => Promise<void>;
  readonly signal: AbortSignal;
  readonly report: (doing: string, bytes: number) => void;
}

interface CopiedTable {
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
export class CopyInRanges {
  readonly #options: RangeCopyOptions;
  #bytes = 0;
  #rows = 0;

  constructor(options: RangeCopyOptions) {
    this.#options = options;
  }

  /** Written by all passes. */
  get bytes(): number {
    return this.#bytes;
  }

  get rows(): number {
    return this.#rows;
  }

  copy(doing: string, table: CopiedTable): Promise<void> {
    return atTable(table.from, () => this.#copy(doing, table));
  }

  async #copy(doing: string, table: CopiedTable): Promise<void> {
    const { guide, workers, own, report, rest } = this.#options;
    const columns = await readColumns(guide, table.from);
    const pass = { ...table, own, columns, end: await highestKey(guide, table.from, columns) };
    const size = { count: rowsOfSize(await averageBytes(guide, table.from)) };
    await workers.each(this.#ranges(pass, size), async (pair, range) => {
      let begun = performance.now();
      for await (const rows of copyRange(pair, pass, range)) {
        if (rows.length === 0) continue;
        const bytes = bytesOf(rows);
        size.count = fittingCount(rows.length, bytes);
        this.#bytes += bytes;
        this.#rows += rows.length;
        report(doing, this.#bytes);
        await rest({ bytes, ms: performance.now() - begun });
        begun = performance.now();
      }
    });
  }

  /** Together they contain all possible keys, so also rows that only the copy has are found. */
  async *#ranges({ from, columns, end }: Pass, size: { readonly count: number }): AsyncGenerator<KeyRange> {
    let after: Key | null = null;
    do {
      this.#options.signal.throwIfAborted();
      const upTo: Key | null = await nextKey(this.#options.guide, from, {
        columns,
        after,
        upTo: end,
        count: size.count,
      });
      yield { after, upTo };
      after = upTo;
    } while (after !== null);
  }
}

/** The range without rows that were added during the pass. */
const known = ({ end }: Pick<Pass, 'end'>, { after, upTo }: KeyRange): KeyRange => ({
  after,
  upTo: upTo ?? end,
});

/** @returns the rows that were written, in pieces */
async function* copyRange(
  { source, target }: SessionPair,
  pass: Pass,
  range: KeyRange,
): AsyncGenerator<readonly Row[]> {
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
    yield rows;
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
