import { isDeepStrictEqual } from 'node:util';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { restMs } from '../../../../base/changes/pipeline/pace.ts';
import { SerialQueue } from '../../../../base/core/serial-queue.ts';
import { sleep } from '../../../../base/core/timing.ts';
import { closePostgres, type PostgresLink } from '../../../../base/engines/postgres/connection.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import {
  copyRows,
  type RowSource,
  type RowTarget,
  type Size,
} from '../../../../base/changes/pipeline/copy.ts';
import { someNames } from '../../core/definitions.ts';
import { shownName, type PlannedTable } from '../../core/plan.ts';
import { referencedFirst, withReferring } from '../../core/rows/references.ts';
import { sourceUrl } from '../../../../base/core/imports/source-address.ts';
import type { SourceTable } from '../../core/source-table.ts';
import { copyOut, countLines } from '../../engines/postgres/rows/copy-streams.ts';
import { emptyTables } from '../../engines/postgres/rows/empty-tables.ts';
import { copyingWriters, type CopiedTable, type Position } from '../../engines/postgres/rows/position.ts';
import { RowWriter, type TargetLink } from '../../engines/postgres/rows/row-writer.ts';
import {
  beginSnapshot,
  columnList,
  qualified,
  readSourceTables,
  sourceFault,
  turnToTable,
} from '../../engines/postgres/rows/source-tables.ts';
import {
  readTargetTables,
  targetFault,
  type TargetTable,
} from '../../engines/postgres/rows/target-tables.ts';
import { openTarget, patiently, withSourceRows, withTarget, type RowsRun } from './rows-run.ts';

/** Rows for one transaction; null: there are none. */
type Piece = { readonly table: TargetTable; readonly lines: Buffer } | null;

/** What is complete when a piece and all before it are written. */
interface Mark {
  readonly finished: CopiedTable | null;
}

const pieceBytes = 2 * 1024 * 1024;
/** With a low limit, so that the rows flow evenly. */
const piecesPerSecond = 4;

/** In ms. The next table then gets a new snapshot, because VACUUM and CREATE INDEX CONCURRENTLY wait for old ones. */
const snapshotMs = 10_000;

const outlineOf = ({ oid, schema, name, columns }: PlannedTable | SourceTable): string =>
  JSON.stringify([oid, schema, name, columns.map((one) => [one.name, one.isGenerated])]);

/**
 * The others wait for the next plan.
 * @throws KlusterError import_source_changed if there are only others
 */
async function unchangedTables(source: SqlSession, tables: readonly PlannedTable[]) {
  const wanted = new Set(tables.map((table) => outlineOf(table)));
  const sources = (await readSourceTables(source, tables)).filter((table) => wanted.has(outlineOf(table)));
  if (sources.length === 0)
    throw new KlusterError(
      'import_source_changed',
      `the source has changed or dropped ${someNames(tables.map((table) => shownName(table)))}`,
    );
  const oids = new Set(sources.map(({ oid }) => oid));
  return { sources, planned: tables.filter(({ oid }) => oids.has(oid)) };
}

/** A session on a compute node that is opened again after a failure, so that a failover does not cost the source's snapshot. */
class LastingSession {
  readonly #run: RowsRun;
  readonly #turns = new SerialQueue();
  #to: TargetLink | null = null;

  constructor(run: RowsRun) {
    this.#run = run;
  }

  /** @param work is repeated after a failure, also if it was committed */
  use<T>(work: (to: TargetLink) => Promise<T>): Promise<T> {
    const attempt = async (): Promise<T> => {
      try {
        return await work((this.#to ??= await openTarget(this.#run)));
      } catch (error) {
        this.close();
        throw error;
      }
    };
    return this.#turns.take(() => patiently(this.#run, attempt));
  }

  close(): void {
    if (this.#to !== null) closePostgres(this.#to.link);
    this.#to = null;
  }
}

class PieceWriter implements RowTarget<Piece> {
  readonly session: LastingSession;
  readonly #run: RowsRun;
  readonly #number: number;
  #step = 0;

  constructor(run: RowsRun, number: number) {
    this.session = new LastingSession(run);
    this.#run = run;
    this.#number = number;
  }

  async *write(piece: Piece): AsyncGenerator<Size> {
    if (piece === null) return;
    const { table, lines } = piece;
    this.#step += 1;
    await this.session.use(async (to) => {
      try {
        if (await this.#run.progress.begin(to.session, this.#number, this.#step))
          await new RowWriter(to, table).insert(lines);
        await to.session.query('COMMIT');
      } catch (error) {
        throw targetFault(error, table);
      }
    });
    yield { rows: countLines(lines), bytes: lines.length };
  }
}

/**
 * Copies the tables that are not copied yet. One session reads them, because that is many times faster than
 * storing them; several write the pieces. Each finished table is recorded with its snapshot, so a later attempt repeats only
 * the unfinished ones.
 */
export class InitialCopy {
  readonly #run: RowsRun;
  readonly #position: Position;
  readonly #bytesPerSecond: number | null;
  readonly #control: LastingSession;
  readonly #writers: readonly PieceWriter[];

  private constructor(run: RowsRun, position: Position, bytesPerSecond: number | null) {
    this.#run = run;
    this.#position = position;
    this.#bytesPerSecond = bytesPerSecond;
    this.#control = new LastingSession(run);
    this.#writers = Array.from({ length: copyingWriters }, (_, index) => new PieceWriter(run, index + 1));
  }

  /** Returns all tables of the plan, when they are copied. */
  static async run(
    run: RowsRun,
    position: Position,
    bytesPerSecond: number | null,
  ): Promise<readonly CopiedTable[]> {
    const copy = new InitialCopy(run, position, bytesPerSecond);
    try {
      // A table that the application truncates or alters before its turn needs another pass.
      for (;;) {
        const copied = await withTarget(run, ({ session }) => run.progress.copiedTables(session));
        const sum = (of: 'rows' | 'bytes'): number => copied.reduce((all, table) => all + table[of], 0);
        const done = { copiedTables: copied.length, rows: sum('rows'), bytes: sum('bytes') };
        run.report(done);
        if (copied.length >= run.plan.tables.length) return copied;
        run.report({ stage: 'copying' });
        await withSourceRows(run, (session, link) => copy.#pass({ session, link }, copied, done));
      }
    } finally {
      for (const session of [copy.#control, ...copy.#writers.map((writer) => writer.session)])
        session.close();
    }
  }

  async #pass(
    from: SourceLink,
    copied: readonly CopiedTable[],
    done: { copiedTables: number; rows: number; bytes: number },
  ): Promise<void> {
    const { plan, progress, signal, report } = this.#run;
    const known = new Set(copied.map(({ table }) => qualified(table)));
    const left = referencedFirst(plan.tables.filter((table) => !known.has(qualified(table))));
    const { planned, sources } = await unchangedTables(from.session, left);
    const tables = await this.#control.use(({ session }) => readTargetTables(session, sources));
    await this.#control.use((to) => this.#clear(to, planned, tables));
    const pieces = this.#pieces(from, tables);
    const source: RowSource<Mark, Piece> = {
      next: async () => (await pieces.next()).value ?? { rows: null, upTo: null },
    };
    await copyRows({
      source,
      targets: this.#writers,
      signal,
      written: ({ rows, bytes }) => {
        done.rows += rows;
        done.bytes += bytes;
        return Promise.resolve(report({ ...done, error: null }));
      },
      reached: async (mark) => {
        const finished = mark?.finished ?? null;
        if (finished === null) return;
        await this.#control.use(async ({ session }) => {
          await session.query('BEGIN');
          await progress.store(session, this.#position);
          await progress.recordCopy(session, finished);
          await session.query('COMMIT');
        });
        done.copiedTables += 1;
        report(done);
      },
    });
  }

  /**
   * Removes what an earlier attempt has copied from its snapshot. TRUNCATE can do this, because the tables that refer to an
   * unfinished one are copied after it.
   * @param tables in the order of `planned`
   */
  async #clear(
    to: TargetLink,
    planned: readonly PlannedTable[],
    tables: readonly TargetTable[],
  ): Promise<void> {
    const pairs = tables.flatMap((target, place) =>
      planned[place] === undefined ? [] : [{ ...planned[place], target }],
    );
    const begun: typeof pairs = [];
    for (const pair of pairs)
      if ((await to.session.query(`SELECT FROM ${pair.target.rows} LIMIT 1`)).length > 0) begun.push(pair);
    const emptied = withReferring(begun, pairs).map(({ target }) => target);
    await emptyTables(to, emptied, () => this.#run.progress.store(to.session, this.#position));
  }

  async *#pieces(
    { session, link }: SourceLink,
    tables: readonly TargetTable[],
  ): AsyncGenerator<{ readonly rows: Piece; readonly upTo: Mark }, undefined> {
    const { signal, source } = this.#run;
    const from = { link, signal, server: `the source ${sourceUrl(source)}` };
    const bytesPerSecond = this.#bytesPerSecond;
    const size = Math.min(pieceBytes, (bytesPerSecond ?? Infinity) / piecesPerSecond);
    let snapshot = await beginSnapshot(session);
    let begun = performance.now();
    let takenAt = begun;
    for (const table of tables) {
      if (performance.now() - takenAt > snapshotMs) {
        await session.query('ROLLBACK');
        [snapshot, takenAt] = [await beginSnapshot(session), performance.now()];
      }
      const names = table.columns.length === 0 ? '' : `(${columnList(table.columns)})`;
      let [rows, bytes] = [0, 0];
      try {
        if (!(await turnToTable(session, table.source))) continue;
        // The values of a column that was added before the snapshot would be lost.
        if (!isDeepStrictEqual(await readSourceTables(session, [table.source]), [table.source])) continue;
        for await (const lines of copyOut(from, `COPY ${qualified(table.source)} ${names} TO STDOUT`, size)) {
          [rows, bytes] = [rows + countLines(lines), bytes + lines.length];
          yield { rows: { table, lines }, upTo: { finished: null } };
          const pieceMs = performance.now() - begun;
          const rest = restMs({ bytesPerSecond, pieceBytes: lines.length, pieceMs, lag: 0 });
          if (rest > 0) await sleep(rest, signal);
          begun = performance.now();
        }
      } catch (error) {
        const fault = sourceFault(error, table.source);
        // An error would cost the table before it, whose last pieces are still being written.
        if (rows === 0 && fault instanceof KlusterError && fault.kind === 'import_source_changed') continue;
        throw fault;
      }
      yield { rows: null, upTo: { finished: { table: table.source, snapshot, rows, bytes } } };
    }
  }
}

interface SourceLink {
  readonly session: SqlSession;
  readonly link: PostgresLink;
}
