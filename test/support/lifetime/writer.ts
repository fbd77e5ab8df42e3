import { setTimeout as sleep } from 'node:timers/promises';
import type { DatabaseError } from 'pg';
import { expect } from 'vitest';
import { quoteText } from '../../../src/base/engines/postgres/quote.ts';
import type { Random } from '../../chaos/support/random.ts';
import type { ColumnType } from './column-types.ts';
import { nameOf, type Table } from './tables.ts';
import type { Twins } from './twins.ts';

const pauseMs = 120;

type Written = Pick<Twins, 'plain' | 'serials' | 'write'>;

/** Changes rows of all tables, one transaction after the other. Some of them violate constraints. */
export class Writer {
  /** True while a job may close tables for writes. */
  mayFindClosed = false;
  committed = 0;
  readonly #twins: Written;
  readonly #tables: readonly Table[];
  readonly #random: Random;
  /** The highest `id` in `owner` so far. */
  #owners = 0;
  /** The source of an import can be older than PostgreSQL 15. */
  #hasMerge: boolean | undefined;
  #queue: Promise<unknown> = Promise.resolve();

  constructor(twins: Written, tables: readonly Table[], random: Random) {
    this.#twins = twins;
    this.#tables = tables;
    this.#random = random;
  }

  /** Writes as long as `work` runs. */
  async during<T>(work: () => Promise<T>): Promise<T> {
    const ended = new AbortController();
    const write = async (): Promise<void> => {
      while (!ended.signal.aborted) {
        await this.between(() => this.#transaction());
        await sleep(pauseMs);
      }
    };
    const [done, written] = await Promise.allSettled([work().finally(() => ended.abort()), write()]);
    if (written.status === 'rejected') throw written.reason;
    if (done.status === 'rejected') throw done.reason;
    return done.value;
  }

  /** Runs `work` between two transactions. */
  between<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(work);
    this.#queue = Promise.allSettled([result]);
    return result;
  }

  /** Inserts the first rows. */
  async fill(table: Table): Promise<void> {
    for (let batch = 0; batch < 3; batch += 1) await this.#write([await this.#insert(table, 4)]);
  }

  async #transaction(): Promise<void> {
    this.#hasMerge ??=
      (await this.#twins.plain.query("SELECT WHERE current_setting('server_version_num')::int >= 150000"))
        .rowCount === 1;
    const changes: string[] = [];
    for (let left = this.#random.between(1, 3); left > 0; left -= 1)
      changes.push(await this.#change(this.#random.pick(this.#tables)));
    await this.#write([...changes, ...this.#familyChanges()]);
  }

  /** See `family`. */
  #familyChanges(): readonly string[] {
    const recent = String(this.#owners - this.#random.between(0, 5));
    this.#owners += 1;
    const id = String(this.#owners);
    switch (this.#random.between(1, 7)) {
      case 1:
        return [`DELETE FROM owner WHERE id = ${recent}`];
      case 2:
        return [`UPDATE owner SET id = ${id} WHERE id = ${recent}`];
      case 3:
        return [`DELETE FROM pet WHERE id = ${recent}`];
      default:
        return [
          this.#hasMerge === true
            ? `MERGE INTO owner USING (SELECT) AS once ON id = ${id} WHEN NOT MATCHED THEN INSERT VALUES (${id})`
            : `INSERT INTO owner VALUES (${id})`,
          ...['pet', 'visit', 'toy'].map(
            (table) => `INSERT INTO ${table} VALUES (${id}, ${id}), (-${id}, ${id})`,
          ),
        ];
    }
  }

  async #write(changes: readonly string[]): Promise<void> {
    const isClosed = ({ code }: DatabaseError): boolean => this.mayFindClosed && code === '55000';
    if (await this.#twins.write(changes, isClosed)) this.committed += 1;
  }

  async #change(table: Table): Promise<string> {
    const random = this.#random;
    const row = `id = ${String(random.between(1, table.rows))}`;
    const update = (set: string, where = row): string => `UPDATE ${nameOf(table)} SET ${set} WHERE ${where}`;
    const values = table.columns.map(({ name, type }) => `${name} = ${this.#value(type)}`);
    switch (random.between(1, 9)) {
      case 1:
        return `DELETE FROM ${nameOf(table)} WHERE ${row}`;
      case 2:
        return update(
          `amount = ${String(random.between(0, 99))}`,
          `id % 5 = ${String(random.between(0, 4))}`,
        );
      case 3:
        return update(`email = ${this.#email(random.between(1, table.rows))}`);
      case 4:
        // The row gets other keys, and perhaps another partition.
        table.rows += 1;
        return update(`id = ${String(table.rows)}, key = ${quoteText(table.key.value(table.rows))}`);
      case 5:
      case 6: {
        const set = [...values, `body = ${this.#body()}`].join(', ');
        if (this.#hasMerge !== true || table.rows % 2 === 0) return update(set);
        return `MERGE INTO ${nameOf(table)} USING (SELECT) AS once ON ${row}
          WHEN MATCHED AND id % 7 = 0 THEN DELETE WHEN MATCHED THEN UPDATE SET ${set}`;
      }
      default:
        return this.#insert(table, 1);
    }
  }

  async #insert(table: Table, count: number): Promise<string> {
    const random = this.#random;
    const rows = (await this.#serials(table, count)).map((serial) => {
      table.rows += 1;
      const { rows: id, parent } = table;
      const parentId =
        parent === null || random.next() < 0.3
          ? 'NULL'
          : `(SELECT max(id) FROM ${nameOf(parent)} WHERE id <= ${String(random.between(1, parent.rows))})`;
      const own = [
        String(id),
        quoteText(table.key.value(id)),
        serial,
        this.#email(id),
        parentId,
        this.#body(),
      ];
      return `(${[...own, ...table.columns.map(({ type }) => this.#value(type))].join(', ')})`;
    });
    const names = ['id, key, serial, email, parent, body', ...table.columns.map(({ name }) => name)];
    return `INSERT INTO ${nameOf(table)} (${names.join(', ')}) OVERRIDING SYSTEM VALUE VALUES ${rows.join(', ')}`;
  }

  /** PostgreSQL gets the values of the cluster, because the sequences of a cluster have other gaps. */
  async #serials(table: Table, count: number): Promise<readonly string[]> {
    const values = await this.#twins.serials(nameOf(table), count);
    const used = await this.#twins.plain.query(
      `SELECT serial FROM ${nameOf(table)} WHERE serial = ANY ($1)`,
      [values],
    );
    expect(used.rows, `the sequence of ${nameOf(table)} repeats values`).toEqual([]);
    return values;
  }

  #email(number: number): string {
    return quoteText(`${this.#random.pick(['User', 'user'])}${String(number)}@Ü.example`);
  }

  #body(): string {
    return `repeat('é${String(this.#random.between(0, 99))}', ${this.#random.pick(['0', '2', '2', '300', '20000'])})`;
  }

  #value({ value, odd }: ColumnType): string {
    const drawn = this.#random.next();
    if (drawn < 0.15) return 'NULL';
    const isOdd = drawn < 0.5 && odd.length > 0;
    return quoteText(isOdd ? this.#random.pick(odd) : value(this.#random.between(1, 9999)));
  }
}
