import { randomUUID } from 'node:crypto';
import Value from 'typebox/value';
import { KlusterError } from '../../../../../base/core/errors/kluster-error.ts';
import { quoteIdentifier } from '../../../../../base/engines/postgres/quote.ts';
import { textArray } from '../../../../../base/engines/postgres/text-array.ts';
import { numberOf, textOf, textOrNull, type SqlSession } from '../../../../../base/engines/sql.ts';
import { SourceShards } from '../../../../../base/changes/postgres/source-shards.ts';
import type { Revision } from '../../../core/revision.ts';
import { lsnText, parseLsn, Snapshot, type Lsn } from '../../../core/rows/snapshot.ts';
import { SourceTable } from '../../../core/source-table.ts';

/** How far the changes of the source are applied. */
export interface Position {
  /** All transactions that were committed before it. */
  readonly lsn: Lsn;
  /** Also so many changes of the next transaction, which is too large for one commit. */
  readonly begun: { readonly lsn: Lsn; readonly changes: number } | null;
}

export interface Start {
  readonly position: Position;
  /** That of the source's WAL. */
  readonly timeline: string;
}

/** A table whose rows are all copied. */
export interface CopiedTable {
  readonly table: SourceTable;
  /** The rows contain the changes that it sees. */
  readonly snapshot: Snapshot;
  readonly rows: number;
  readonly bytes: number;
}

/** Those that copy rows at the same time. They have the numbers from 1; 0 does everything else. */
export const copyingWriters = 4;

const writersOf = (name: string): string => `${quoteIdentifier(name)}.writer`;
const tablesOf = (name: string): string => `${quoteIdentifier(name)}.copied_table`;

const superseded = (name: string): KlusterError =>
  new KlusterError('job_cancelled', `a later operation has taken the rows of ${name} over`);

/**
 * The progress of an import, in tables of the cluster. Each transaction that writes rows also changes its writer's row
 * here, and needs the present token for that. So rows and progress agree after any failure, and a former operation that
 * still runs writes nothing.
 */
export class Progress {
  readonly #name: string;
  readonly #token = randomUUID();
  readonly #writers: string;
  readonly #tables: string;

  constructor(name: string) {
    this.#name = name;
    this.#writers = writersOf(name);
    this.#tables = tablesOf(name);
  }

  /**
   * Shuts all former writers out. It waits for their open transactions, also for those whose commit is in doubt.
   * @returns null if the slot is not made yet
   */
  async claim(session: SqlSession, turn: number): Promise<Start | null> {
    const { affectedRows } = await session.execute(
      `UPDATE ${this.#writers} SET turn = $1, token = $2, step = 0 WHERE turn <= $1`,
      [turn, this.#token],
    );
    if (affectedRows === 0) throw superseded(this.#name);
    const [row = {}] = await session.rows(`SELECT * FROM ${this.#writers} WHERE number = 0`);
    const [lsn, begun] = [textOrNull(row, 'lsn'), textOrNull(row, 'begun_lsn')];
    if (lsn === null) return null;
    const position = {
      lsn: parseLsn(lsn),
      begun: begun === null ? null : { lsn: parseLsn(begun), changes: numberOf(row, 'begun_changes') },
    };
    return { position, timeline: textOf(row, 'timeline') };
  }

  /** Throws if another writer has taken over. */
  async requireOwn(session: SqlSession): Promise<void> {
    const rows = await session.rows(`SELECT FROM ${this.#writers} WHERE number = 0 AND token = $1`, [
      this.#token,
    ]);
    if (rows.length === 0) throw superseded(this.#name);
  }

  async storeStart(session: SqlSession, { position, timeline }: Start): Promise<void> {
    await session.execute(`UPDATE ${this.#writers} SET timeline = $2 WHERE number = 0 AND token = $1`, [
      this.#token,
      timeline,
    ]);
    await this.store(session, position);
  }

  /** Throws if another writer has taken over. */
  async store(session: SqlSession, { lsn, begun }: Position): Promise<void> {
    const { affectedRows } = await session.execute(
      `UPDATE ${this.#writers} SET lsn = $2, begun_lsn = $3, begun_changes = $4
        WHERE number = 0 AND token = $1`,
      [this.#token, lsnText(lsn), begun && lsnText(begun.lsn), begun?.changes ?? null],
    );
    if (affectedRows === 0) throw superseded(this.#name);
  }

  /**
   * Begins a transaction of the copy, which may be the repetition of one whose commit got no answer.
   * @param step counts the transactions of this writer
   * @returns false if it was committed already
   */
  async begin(session: SqlSession, writer: number, step: number): Promise<boolean> {
    await session.query('BEGIN');
    const [row = {}] = await session.rows(
      `SELECT token, step FROM ${this.#writers} WHERE number = $1 FOR UPDATE`,
      [writer],
    );
    if (row['token'] !== this.#token) throw superseded(this.#name);
    if (numberOf(row, 'step') >= step) return false;
    await session.execute(`UPDATE ${this.#writers} SET step = $2 WHERE number = $1`, [writer, step]);
    return true;
  }

  /** Can be repeated. */
  async recordCopy(session: SqlSession, { table, snapshot, rows, bytes }: CopiedTable): Promise<void> {
    await session.execute(
      `INSERT INTO ${this.#tables} (source_oid, definition, snapshot, lsn, rows, bytes)
       VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT DO NOTHING`,
      [table.oid, JSON.stringify(table), snapshot.text, lsnText(snapshot.lsn), rows, bytes],
    );
  }

  async copiedTables(session: SqlSession): Promise<readonly CopiedTable[]> {
    const rows = await session.rows(`SELECT * FROM ${this.#tables} ORDER BY source_oid`);
    return rows.map((row) => ({
      table: Value.Parse(SourceTable, JSON.parse(textOf(row, 'definition'))),
      snapshot: new Snapshot(textOf(row, 'snapshot'), parseLsn(textOf(row, 'lsn'))),
      rows: numberOf(row, 'rows'),
      bytes: numberOf(row, 'bytes'),
    }));
  }

  /** Forgets copies, and adds columns to others. Can be repeated until rows are written again. */
  async revise(
    session: SqlSession,
    { discarded, widened }: Pick<Revision, 'discarded' | 'widened'>,
  ): Promise<void> {
    await this.begin(session, 0, 0);
    await session.execute(`DELETE FROM ${this.#tables} WHERE source_oid = ANY ($1::bigint[])`, [
      textArray(discarded.map(String)),
    ]);
    const added = new Map(widened.map(({ oid, columns }) => [oid, columns]));
    for (const { table } of await this.copiedTables(session)) {
      const more = added
        .get(table.oid)
        ?.filter(({ name }) => !table.columns.some((one) => one.name === name));
      if (more === undefined) continue;
      await session.execute(
        `UPDATE ${this.#tables} SET definition = $2, comparison = 0 WHERE source_oid = $1`,
        [table.oid, JSON.stringify({ ...table, columns: [...table.columns, ...more] })],
      );
    }
    await session.query('COMMIT');
  }

  /** The numbers of rows of the tables that this comparison has found equal, by the oids of the source. */
  async comparedTables(session: SqlSession, comparison: number): Promise<Map<number, number>> {
    const rows = await session.rows(
      `SELECT source_oid, compared_rows FROM ${this.#tables} WHERE comparison >= $1`,
      [comparison],
    );
    return new Map(rows.map((row) => [numberOf(row, 'source_oid'), numberOf(row, 'compared_rows')]));
  }

  async recordEqual(
    session: SqlSession,
    comparison: number,
    equal: ReadonlyMap<number, number>,
  ): Promise<void> {
    // A later operation may have copied the tables again.
    await this.requireOwn(session);
    await session.execute(
      `UPDATE ${this.#tables} SET comparison = $1, compared_rows = equal.count
         FROM unnest($2::bigint[], $3::bigint[]) AS equal (oid, count) WHERE source_oid = equal.oid`,
      [comparison, textArray([...equal.keys()].map(String)), textArray([...equal.values()].map(String))],
    );
  }

  /** Begins a transaction that sees all shards as they are now. */
  async beginSnapshot(session: SqlSession): Promise<void> {
    await session.query('BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY');
    await session.rows(`SELECT number FROM ${this.#writers} WHERE number = 0`);
  }
}

/** Makes the tables of `Progress`. An operation that does not find them makes nothing on the source. Can be repeated. */
export async function createProgress(session: SqlSession, name: string): Promise<void> {
  await session.query(`
      CREATE SCHEMA IF NOT EXISTS ${quoteIdentifier(name)};
      CREATE TABLE IF NOT EXISTS ${writersOf(name)} (number int PRIMARY KEY, turn int NOT NULL DEFAULT 0, token text,
        step bigint NOT NULL DEFAULT 0, timeline text, lsn text, begun_lsn text, begun_changes bigint);
      CREATE TABLE IF NOT EXISTS ${tablesOf(name)} (source_oid bigint PRIMARY KEY, definition text NOT NULL,
        snapshot text NOT NULL, lsn text NOT NULL, rows bigint NOT NULL, bytes bigint NOT NULL,
        comparison int NOT NULL DEFAULT 0, compared_rows bigint NOT NULL DEFAULT 0)`);
  await session.execute(
    `INSERT INTO ${writersOf(name)} (number) SELECT generate_series(0, $1::int) ON CONFLICT DO NOTHING`,
    [copyingWriters],
  );
}

/**
 * Waits for the transactions that are prepared on the shards now. One of them may have stored its position on one shard, while
 * its rows on another one cannot be read yet.
 */
export async function awaitPrepared(session: SqlSession, signal: AbortSignal): Promise<void> {
  const shards = new SourceShards(session);
  for (const shard of await shards.ids()) await shards.untilDecided(shard, signal);
}

/** Drops the tables of `Progress`. Can be repeated. */
export async function removeFromTarget(session: SqlSession, name: string): Promise<void> {
  await session.query(`DROP SCHEMA IF EXISTS ${quoteIdentifier(name)} CASCADE`);
}
