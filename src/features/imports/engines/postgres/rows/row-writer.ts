import { KlusterError } from '../../../../../base/core/errors/kluster-error.ts';
import { chunks } from '../../../../../base/core/worker-pool.ts';
import { quoteIdentifier } from '../../../../../base/engines/postgres/quote.ts';
import { textArray } from '../../../../../base/engines/postgres/text-array.ts';
import { textOf, textOrNull, type SqlSession } from '../../../../../base/engines/sql.ts';
import { copyLine, type CountedRow, type Patch, type Row } from '../../../core/rows/net-changes.ts';
import { shownName } from '../../../core/plan.ts';
import { copyIn, type CopyLink } from './copy-streams.ts';
import { columnList, qualified } from './source-tables.ts';
import type { TargetColumn, TargetTable } from './target-tables.ts';

/** A session on a compute node in which neither triggers nor foreign keys act. */
export interface TargetLink extends CopyLink {
  readonly session: SqlSession;
}

/** A change has not found its rows. They may be in a transaction that one shard has not finished yet. */
export class MissingRows extends KlusterError {
  constructor(message: string) {
    super('import_rows_differ', message);
  }
}

/** Collects the parameters of a statement. */
class Parameters {
  readonly values: (string | null)[] = [];

  add(value: string | null, type: string): string {
    return `$${String(this.values.push(value))}::${type}`;
  }

  equals({ name, equals, type }: TargetColumn, value: string | null): string {
    return `entry.${quoteIdentifier(name)} ${equals} ${this.add(value, type)}`;
  }

  isOneOf({ name, equals, type }: TargetColumn, values: Row): string {
    return `entry.${quoteIdentifier(name)} ${equals} ANY (${this.add(textArray(values), `${type}[]`)})`;
  }
}

/** In one statement. A list for one column is cheap; alternatives take the planner's time for each partition. */
const listedKeys = 5000;
const alternativeKeys = 100;
const narrowingColumns = 3;
const longestNarrowingValue = 200;

/** Changes the rows of a table in the cluster. Each row that a change expects must be there. */
export class RowWriter {
  readonly #to: TargetLink;
  readonly #table: TargetTable;
  readonly #key: readonly TargetColumn[];

  constructor(to: TargetLink, table: TargetTable) {
    this.#to = to;
    this.#table = table;
    this.#key = (table.key ?? []).flatMap((place) => table.columns[place] ?? []);
  }

  /** @param lines in the text format of COPY */
  async insert(lines: Buffer): Promise<void> {
    if (lines.length === 0) return;
    const { source, columns } = this.#table;
    const names = columns.length === 0 ? '' : `(${columnList(columns)})`;
    await copyIn(this.#to, `COPY ${qualified(source)} ${names} FROM STDIN`, lines);
  }

  async deleteKeys(keys: readonly Row[]): Promise<void> {
    const [only, ...others] = this.#key;
    // There are no arrays of arrays, and those of `box` have another delimiter.
    const listed = others.length === 0 && only?.type.endsWith(']') === false ? only : undefined;
    for (const some of chunks(keys, listed === undefined ? alternativeKeys : listedKeys)) {
      const parameters = new Parameters();
      const condition =
        listed === undefined
          ? some.map((key) => `(${this.#hasKey(parameters, key)})`).join(' OR ')
          : parameters.isOneOf(listed, some.flat());
      await this.#delete(condition, parameters, some.length);
    }
  }

  /** Some keys of the table's rows; none if it is empty. */
  async someKeys(): Promise<readonly Row[]> {
    const columns = this.#key.map(
      ({ name }, place) => `format('%s', ${quoteIdentifier(name)}) AS k${String(place)}`,
    );
    const rows = await this.#to.session.rows(
      `SELECT ${columns.join(', ')} FROM ${this.#table.rows} LIMIT ${String(listedKeys)}`,
    );
    return rows.map((row) => this.#key.map((_, place) => textOf(row, `k${String(place)}`)));
  }

  async patch({ key, row }: Patch): Promise<void> {
    const parameters = new Parameters();
    const [assignments, conditions] = [new Array<string>(), [this.#hasKey(parameters, key)]];
    for (const [place, column] of this.#table.columns.entries()) {
      const value = row[place];
      const keyPlace = this.#key.indexOf(column);
      if (value === undefined || (keyPlace >= 0 && key[keyPlace] === value)) continue;
      if (column.isAlwaysIdentity) conditions.push(parameters.equals(column, value));
      else assignments.push(`${quoteIdentifier(column.name)} = ${parameters.add(value, column.type)}`);
    }
    const [rows, condition] = [`${this.#table.rows} AS entry`, conditions.join(' AND ')];
    const { affectedRows } = await this.#to.session.execute(
      assignments.length === 0
        ? `SELECT FROM ${rows} WHERE ${condition}`
        : `UPDATE ${rows} SET ${assignments.join(', ')} WHERE ${condition}`,
      parameters.values,
    );
    if (affectedRows === 0) await this.#replace({ key, row });
  }

  /**
   * For tables without a key. Rows are compared as text, because some types have no equality, and others have equal values
   * that differ, such as 1.0 and 1.00.
   */
  async deleteRows(rows: readonly CountedRow[]): Promise<void> {
    if (rows.length === 0) return;
    const { columns, hasPrimaryKey } = this.#table;
    const parameters = new Parameters();
    const near = this.#near(parameters, rows);
    const arrays = columns.map((_, place) => textArray(rows.map(({ row }) => row[place] ?? null)));
    const lists = [textArray(rows.map(({ count }) => String(count))), ...arrays];
    const values = columns.map(({ type }, place) => `v${String(place)}::${type}`);
    const wanted = `
      SELECT md5(ROW(${values.join(', ')})::text) AS digest, sum(count::int) AS count
        FROM ROWS FROM (${lists.map((list) => `unnest(${parameters.add(list, 'text[]')})`).join(', ')})
          AS value (${['count', ...columns.map((_, place) => `v${String(place)}`)].join(', ')}) GROUP BY 1`;
    const digest = `md5(ROW(${columnList(columns, 'entry.')})::text)`;
    // A table with a primary key has no `ctid`. It comes here if its key has a generated column.
    const place = hasPrimaryKey ? digest : "format('%s %s', entry.tableoid, entry.ctid)";
    const found = await this.#to.session.rows(
      `SELECT place FROM (
         SELECT place, count, row_number() OVER (PARTITION BY digest) AS number
           FROM (SELECT ${place} AS place, ${digest} AS digest FROM ${this.#table.rows} AS entry WHERE ${near} OFFSET 0) AS candidate
           JOIN (${wanted}) AS wanted USING (digest)) AS equal
        WHERE number <= count`,
      parameters.values,
    );
    const chosen = new Parameters();
    const places = chosen.add(textArray(found.map((row) => textOf(row, 'place'))), 'text[]');
    const expected = rows.reduce((sum, { count }) => sum + count, 0);
    await this.#delete(`${this.#near(chosen, rows)} AND ${place} = ANY (${places})`, chosen, expected);
  }

  /** A condition that these rows and few others meet, by the columns with the most different values. */
  #near(parameters: Parameters, rows: readonly CountedRow[]): string {
    const conditions = this.#table.columns
      .flatMap((column, place) => {
        const values = column.isSimple ? [...new Set(rows.map(({ row }) => row[place] ?? null))] : [null];
        const isUsable = values.every((value) => value !== null && value.length <= longestNarrowingValue);
        return isUsable ? [{ column, values }] : [];
      })
      .toSorted((one, other) => other.values.length - one.values.length)
      .slice(0, narrowingColumns)
      .map(({ column, values }) => parameters.isOneOf(column, values));
    return conditions.length === 0 ? 'true' : conditions.join(' AND ');
  }

  /** For a new value in an identity column. */
  async #replace({ key, row }: Patch): Promise<void> {
    const { columns, rows } = this.#table;
    const parameters = new Parameters();
    const unchanged = columns.filter((_, place) => row[place] === undefined);
    const [stored = {}] = await this.#to.session.rows(
      `SELECT ${columnList(unchanged)} FROM ${rows} AS entry WHERE ${this.#hasKey(parameters, key)}`,
      parameters.values,
    );
    await this.deleteKeys([key]);
    const whole = columns.map(({ name }, place) =>
      row[place] === undefined ? textOrNull(stored, name) : row[place],
    );
    await this.insert(Buffer.from(copyLine(whole)));
  }

  #hasKey(parameters: Parameters, key: Row): string {
    return this.#key.map((column, place) => parameters.equals(column, key[place] ?? null)).join(' AND ');
  }

  async #delete(condition: string, { values }: Parameters, expected: number): Promise<void> {
    const { rows, source } = this.#table;
    const { affectedRows } = await this.#to.session.execute(
      `DELETE FROM ${rows} AS entry WHERE ${condition}`,
      values,
    );
    if (affectedRows === expected) return;
    throw new MissingRows(
      `the source has changed ${String(expected)} rows of ${shownName(source)}, but the cluster has ${String(affectedRows)} of them`,
    );
  }
}
