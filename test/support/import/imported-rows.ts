import { createHash } from 'node:crypto';
import { expect, onTestFinished } from 'vitest';
import { until } from '../../../src/base/core/timing.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { textOf, type SqlAddress, type SqlRow, type SqlSession } from '../../../src/base/engines/sql.ts';
import { importRows, type RowsOrder } from '../../../src/features/imports/agent/rows/import-rows.ts';
import type { Facts } from '../../../src/features/imports/agent/rows/rows-run.ts';
import type { PlannedTable } from '../../../src/features/imports/core/plan.ts';
import type { SourceAddress } from '../../../src/base/core/imports/source-address.ts';
import { readTables } from '../../../src/features/imports/engines/postgres/definitions/read-tables.ts';
import { createProgress } from '../../../src/features/imports/engines/postgres/rows/position.ts';
import { removeFromSource } from '../../../src/features/imports/engines/postgres/rows/publication.ts';
import { awaitApplied } from '../../../src/features/imports/engines/postgres/rows/slot.ts';
import { qualified } from '../../../src/features/imports/engines/postgres/rows/source-tables.ts';
import { withSource } from '../../../src/features/imports/engines/postgres/source-connection.ts';
import type { SourceServer } from './source-server.ts';

const deadlineMs = 240_000;
let databases = 0;

interface Definitions {
  /** For both sides. */
  readonly tables: string;
  /** Further statements for the cluster, such as those that distribute tables. */
  readonly placement?: readonly string[];
  readonly encoding?: string;
}

/** One run of the work of `import-rows`. */
export interface RowsOperation {
  readonly facts: Partial<Facts>;
  /** The error with which it has ended. */
  readonly failure: Promise<unknown>;
  /** Rejects if the operation fails before. */
  reaches(goal: string, isReached: (facts: Partial<Facts>) => boolean): Promise<void>;
  /** Until the cluster has all that the source has committed. */
  catchUp(): Promise<void>;
  stop(): Promise<void>;
}

/** A database on both sides, whose rows are imported without a manager or an agent. It belongs to the running test. */
export class ImportedRows {
  readonly name: string;
  readonly source: SourceAddress;
  readonly cluster: SqlAddress;
  #tables: readonly PlannedTable[] = [];
  #turn = 0;
  readonly #running: RowsOperation[] = [];

  private constructor(source: SourceAddress, cluster: SqlAddress) {
    this.name = `kluster_import_${source.database}`;
    this.source = source;
    this.cluster = { ...cluster, database: source.database, statementTimeoutMs: deadlineMs };
  }

  static async create(
    server: SourceServer,
    comp: SqlAddress,
    definitions: Definitions,
  ): Promise<ImportedRows> {
    databases += 1;
    const database = `rows${String(databases)}`;
    const rows = new ImportedRows(await server.addDatabase(database, definitions.encoding), comp);
    await withPostgres(
      { ...comp, statementTimeoutMs: deadlineMs },
      AbortSignal.timeout(deadlineMs),
      (session) => session.query(`CREATE DATABASE ${database}`),
    );
    await rows.onSource(definitions.tables);
    for (const text of [definitions.tables, ...(definitions.placement ?? [])]) await rows.onCluster(text);
    await rows.#withCluster((session) => createProgress(session, rows.name));
    rows.#tables = (await rows.withSource((session) => readTables(session))).tables;
    onTestFinished(async () => {
      for (const operation of rows.#running) await operation.stop();
      await rows.remove();
    });
    return rows;
  }

  withSource<T>(work: (session: SqlSession) => Promise<T>, searchPath = ''): Promise<T> {
    const options = { statementTimeoutMs: deadlineMs, settings: { search_path: searchPath } };
    return withSource(this.source, AbortSignal.timeout(deadlineMs), work, options);
  }

  /** Each text is a transaction. Returns the rows of the last one. */
  onSource(...texts: readonly string[]): Promise<readonly SqlRow[]> {
    return this.withSource(async (session) => {
      let rows: readonly SqlRow[] = [];
      for (const text of texts) rows = await session.query(text);
      return rows;
    }, 'public');
  }

  onCluster(text: string): Promise<readonly SqlRow[]> {
    return this.#withCluster(async (session) => {
      await session.query('SET search_path = public');
      return session.query(text);
    });
  }

  remove(): Promise<void> {
    return this.withSource((session) =>
      removeFromSource(session, this.name, AbortSignal.timeout(deadlineMs)),
    );
  }

  start(
    options: Partial<Pick<RowsOrder, 'bytesPerSecond' | 'comparison' | 'turn' | 'comps'>> = {},
  ): RowsOperation {
    const abort = new AbortController();
    const facts: Partial<Facts> = {};
    this.#turn += 1;
    const failure = importRows({
      name: this.name,
      turn: this.#turn,
      plan: { tables: [...this.#tables], sequences: [], searchPath: 'public' },
      source: this.source,
      comps: [this.cluster],
      bytesPerSecond: null,
      comparison: 0,
      signal: abort.signal,
      report: (changed) => Object.assign(facts, changed),
      requireSameDefinitions: () => Promise.resolve(),
      ...options,
    }).catch((error: unknown) => {
      abort.abort(error);
      return error;
    });
    const reaches: RowsOperation['reaches'] = (goal, isReached) =>
      until(abort.signal, deadlineMs, goal, () => Promise.resolve(isReached(facts) || JSON.stringify(facts)));
    const operation: RowsOperation = {
      facts,
      failure,
      reaches,
      catchUp: async () => {
        await reaches('following', ({ stage }) => stage === 'following');
        await this.withSource((session) => awaitApplied(session, this.name, abort.signal));
      },
      stop: async () => {
        abort.abort(new Error('the test has stopped it'));
        await failure;
      },
    };
    this.#running.push(operation);
    return operation;
  }

  /** Compares the rows without the product's checksums. Both sides must be quiet. */
  async expectEqual(): Promise<void> {
    const read = async (session: SqlSession): Promise<Readonly<Record<string, readonly string[]>>> => {
      const all: Record<string, readonly string[]> = {};
      for (const table of this.#tables) {
        const from = `${table.hasChildren ? 'ONLY ' : ''}${qualified(table)}`;
        const rows = await session.query(`SELECT ROW(entry.*)::text AS line FROM ${from} AS entry`);
        all[table.name] = rows.map((row) => shortened(textOf(row, 'line'))).toSorted();
      }
      return all;
    };
    expect(await this.#withCluster(read)).toEqual(await this.withSource(read));
  }

  #withCluster<T>(work: (session: SqlSession) => Promise<T>): Promise<T> {
    return withPostgres(this.cluster, AbortSignal.timeout(deadlineMs), work);
  }
}

const shortened = (line: string): string =>
  line.length < 300 ? line : `${line.slice(0, 60)} ${createHash('sha1').update(line).digest('hex')}`;
