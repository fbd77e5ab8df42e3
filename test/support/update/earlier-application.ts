import { setTimeout as sleep } from 'node:timers/promises';
import { Client, DatabaseError } from 'pg';
import { expect } from 'vitest';
import { earlierTables, forRow, insertion, renumbering, type EarlierTable } from './earlier-tables.ts';

type Row = Readonly<Record<string, unknown>>;

/** A session that uses the earlier tables. Its checks are soft, so that one long run shows all faults. */
export class EarlierApplication {
  /** Far above the rows that were loaded, and shared by all sessions. */
  static #nextId = 100_000;
  /** The ids of the rows that have stayed in all tables. */
  readonly kept: number[] = [];
  readonly #client: Client;
  /** While a node runs extension 1.2, whose scans lock rows that they do not change. */
  static expectsDeadlocks = false;
  readonly #name: string;
  #goesOn = true;
  #writing: Promise<void> = Promise.resolve();

  private constructor(client: Client, name: string) {
    this.#client = client;
    this.#name = name;
  }

  static async connect(url: string, name: string): Promise<EarlierApplication> {
    const client = new Client({ connectionString: url, query_timeout: 180_000 });
    client.on('error', (error) => expect.soft(error, name).toBeUndefined());
    await client.connect();
    return new EarlierApplication(client, name);
  }

  async end(): Promise<void> {
    await this.stopWriting();
    await this.#client.end();
  }

  /** @param code the error that the statement must have */
  async rows(sql: string, code?: string, retries = 5): Promise<readonly Row[]> {
    const where = `${this.#name}: ${sql}`;
    try {
      const { rows } = await this.#client.query<Row>(sql);
      expect.soft(undefined, where).toBe(code);
      return rows;
    } catch (error) {
      if (!(error instanceof DatabaseError)) throw error;
      if (error.code === '40P01' && EarlierApplication.expectsDeadlocks && retries > 0)
        return this.rows(sql, code, retries - 1);
      expect.soft(error.code, `${where}: ${error.message}`).toBe(code);
      return [];
    }
  }

  async expectRows(sql: string, expected: readonly Row[]): Promise<void> {
    expect.soft(await this.rows(sql), `${this.#name}: ${sql}`).toEqual(expected);
  }

  async load(): Promise<void> {
    await this.rows('CREATE EXTENSION citext');
    for (const table of earlierTables) {
      for (const definition of table.definitions) await this.rows(definition);
      await this.rows(`${insertion(table, 'g')} FROM generate_series(1, ${String(table.rows)}) g`);
    }
  }

  startWriting(): void {
    this.#goesOn = true;
    this.#writing = (async () => {
      while (this.#goesOn) await this.writeRound();
    })();
  }

  async stopWriting(): Promise<void> {
    this.#goesOn = false;
    await this.#writing;
  }

  /** Inserts two rows into each table, changes one, deletes the other, and tries to violate the keys. */
  async writeRound(): Promise<void> {
    const first = EarlierApplication.#nextId;
    const [changed, deleted, refused] = [first + 1, first + 2, first + 3];
    EarlierApplication.#nextId += 4;
    for (const table of earlierTables)
      for (const id of [first, deleted]) await this.rows(insertion(table, id));
    for (const table of earlierTables) await this.rows(renumbering(table, first, changed));
    for (const table of earlierTables.toReversed()) {
      await this.rows(forRow(`DELETE FROM ${table.name} WHERE ${table.lookups[0] ?? ''}`, deleted));
      await this.expectFound(table, changed);
      for (const [values, code] of table.violations ?? [])
        await this.rows(insertion(table, refused, values), code);
      await sleep(50);
    }
    this.kept.push(changed);
  }

  async expectFound({ name, lookups }: EarlierTable, id: number): Promise<void> {
    for (const lookup of lookups)
      await this.expectRows(forRow(`SELECT id FROM ${name} WHERE ${lookup}`, id), [{ id }]);
  }

  /** The tables have the loaded rows and these, and each index finds some of both. */
  async expectContent(written: readonly number[]): Promise<void> {
    const ids = written.toSorted((one, other) => one - other);
    for (const table of earlierTables) {
      const { name, rows, values } = table;
      const fits = Object.entries(values).map(
        ([column, value]) => `${column}::text IS NOT DISTINCT FROM (${value})::text`,
      );
      await this.expectRows(
        `SELECT count(*) FILTER (WHERE ${forRow(fits.join(' AND '), 'id')})::int AS right,
                coalesce(array_agg(id ORDER BY id) FILTER (WHERE id > ${String(rows)}), '{}') AS ids FROM ${name}`,
        [{ right: rows + ids.length, ids }],
      );
      for (const id of [7, ...written.slice(0, 1), ...written.slice(-1)]) await this.expectFound(table, id);
    }
  }

  async expectWorkingIndexes(): Promise<void> {
    await this.expectRows(`SELECT * FROM kluster.index_states WHERE state <> 'ready'`, []);
    for (const { name, lookups } of earlierTables) {
      await this.expectRows(
        `SELECT * FROM kluster.check_indexes('${name}') WHERE missing + wrong + duplicates > 0`,
        [],
      );
      for (const lookup of lookups) {
        const lines = await this.rows(forRow(`EXPLAIN ANALYZE SELECT id FROM ${name} WHERE ${lookup}`, 77));
        const plan = lines.map((line) => String(line['QUERY PLAN'])).join('\n');
        const read = [...plan.matchAll(/Shard Rows Read: (\d+)/g)].reduce(
          (sum, [, rows]) => sum + Number(rows),
          0,
        );
        expect.soft(read > 0 && read < 40, `${this.#name}: ${lookup}\n${plan}`).toBe(true);
      }
    }
  }

  /** Earlier keys held 768 characters at most. */
  async expectLongKeys(): Promise<void> {
    for (const [column, names] of [
      ['url', ['page', 'link', 'visit', 'mirrored', 'small']],
      ['email', ['account', 'mirrored', 'small']],
    ] as const) {
      const value = `repeat('y', 1500)`;
      const tables = earlierTables.filter(({ name }) => names.some((one) => one === name));
      await this.rows('BEGIN');
      for (const table of tables) {
        await this.rows(insertion(table, 50_000, { [column]: `${value} || 'a'` }));
        await this.rows(insertion(table, 50_001, { [column]: `${value} || 'b'` }));
        await this.expectRows(`SELECT id FROM ${table.name} WHERE ${column} = ${value} || 'b'`, [
          { id: 50_001 },
        ]);
      }
      await this.rows('ROLLBACK');
    }
  }
}
