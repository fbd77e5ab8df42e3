import type { FollowedTable, RowKey } from '../rows/changed-keys.ts';
import { kindOf } from '../rows/column-text.ts';
import { KlusterError } from '../../core/errors/kluster-error.ts';
import { quoteText as quoteMysqlText } from '../../engines/mysql/session/quote.ts';
import { quoteIdentifier, quoteText } from '../../engines/postgres/quote.ts';
import { textArray } from '../../engines/postgres/text-array.ts';
import type { Overflow, TablePart } from '../../engines/postgres/table-shape.ts';
import { textOf, textOrNull, type SqlSession } from '../../engines/sql.ts';
import { bytesOfRows } from '../pipeline/batch-size.ts';
import type { RowSource } from '../pipeline/copy.ts';
import { numberInTarget, type CopiedTable } from './copied-table.ts';
import { hasOneOf, isBehind, keyOrder, type Condition, type KeyColumn } from './key-condition.ts';
import { wholeKeys, type LoggedColumn } from './long-keys.ts';
import { sourceRowColumn } from '../copy-notes.ts';

export interface CopiedRow {
  /** Key in the source. */
  readonly key: RowKey;
  /** Key in the target. */
  readonly targetKey: RowKey;
  /** In the order of the table's columns; or the digest alone. */
  readonly values: readonly (string | null)[];
}

interface PartRows extends RowSource<RowKey, readonly CopiedRow[]> {
  /** The current rows with these keys; deleted rows are missing. */
  withKeys(keys: readonly RowKey[]): Promise<readonly CopiedRow[]>;
}

/**
 * Digest of all values in a row. It is the same in both tables, even if their definitions differ in other
 * respects.
 */
export const digestOf = (table: CopiedTable): string => {
  const columns = table.from.columns.map(({ name }) => `entry.${quoteIdentifier(name)}`);
  return `hashtextextended(ROW(${columns.join(', ')})::text, 0)::text`;
};

/** The rows of a table on one shard, read through a compute node. */
export class SourcePart {
  readonly table: CopiedTable;
  readonly shard: number;
  readonly followed: FollowedTable;
  readonly overflows: readonly Overflow[];
  readonly loggedKey: readonly LoggedColumn[];
  readonly rows: PartRows;
  readonly digests: PartRows;
  /** Distinguishes rows of different parts with the same hidden number. */
  readonly #number: number;
  readonly #relation: string;
  readonly #key: readonly KeyColumn[];
  readonly #session: SqlSession;

  private constructor(
    session: SqlSession,
    { table, number }: { readonly table: CopiedTable; readonly number: number },
    place: {
      readonly shard: number;
      readonly followed: FollowedTable;
      readonly overflows: readonly Overflow[];
    },
  ) {
    this.#session = session;
    this.table = table;
    this.#number = number;
    this.shard = place.shard;
    this.followed = place.followed;
    this.overflows = place.overflows;
    this.loggedKey = table.key.map((column, index) => {
      const form = place.followed.key[index]?.kind === 'bytea' ? 'bytea' : 'text';
      return { ...column, standIns: place.overflows.some((one) => one.column === column.name) ? form : null };
    });
    this.#relation = relationOf(number);
    this.#key = table.key;
    this.rows = this.#rowsOf(table.columns.map(({ name }) => `entry.${quoteIdentifier(name)}::text`));
    this.digests = this.#rowsOf([digestOf(table)]);
  }

  /**
   * Defines the shard's table for this session only: with the hidden column, and with the collation in which
   * shards sort, whatever the locale of the database is.
   */
  static async open(
    session: SqlSession,
    table: CopiedTable,
    part: TablePart & { readonly number: number; readonly at: number },
  ): Promise<SourcePart> {
    const { database, table: name, at, number } = part;
    const places = await placesOf(session, part);
    const place = (column: string): number => {
      const found = places.get(column);
      if (found !== undefined) return found;
      throw new KlusterError(
        'copied_table_changed',
        `${database}.${name} no longer has the column ${column}`,
      );
    };
    const collatable = await collatableTypes(session, table);
    const { isNumbered } = table;
    const rowColumn = part.rowColumn ?? '';
    const columns = table.from.columns.map((column) => {
      const isKey = !isNumbered && table.from.key.includes(column.name);
      const overflow = part.overflows.find((one) => one.column === column.name);
      const long =
        overflow === undefined
          ? ''
          : `, overflow '${String(overflow.length)}', overflow_column ${quoteText(overflow.name)}`;
      const options = `OPTIONS (key '${String(isKey)}'${long})${isKey ? ' NOT NULL' : ''}`;
      const collation = collatable.has(column.type) ? ' COLLATE pg_catalog."C"' : '';
      return `${quoteIdentifier(column.name)} ${column.type} ${options}${collation}`;
    });
    if (isNumbered) {
      const options = `OPTIONS (remote_column ${quoteText(rowColumn)}, key 'true') NOT NULL`;
      columns.push(`${quoteIdentifier(sourceRowColumn.name)} ${sourceRowColumn.type} ${options}`);
    }
    await session.query('SET kluster.local_ddl = on');
    await session.query(
      `CREATE FOREIGN TABLE ${relationOf(number)} (${columns.join(', ')}) SERVER kluster
         OPTIONS (shard '${String(at)}', remote_database ${quoteText(database)}, remote_table ${quoteText(name)})`,
    );
    await session.query('SET kluster.local_ddl = off');
    const baseTypes = new Map(table.from.columns.map((column) => [column.name, column.baseType]));
    const key = isNumbered
      ? [{ place: place(rowColumn), kind: 'unsigned' as const }]
      : table.key.map((column) => ({
          place: place(column.name),
          kind: kindOf(baseTypes.get(column.name) ?? column.type),
        }));
    return new SourcePart(
      session,
      { table, number },
      { shard: at, followed: { database, table: name, key }, overflows: part.overflows },
    );
  }

  async count(): Promise<number> {
    const [row] = await this.#session.rows(`SELECT count(*)::text AS count FROM ${this.#relation}`);
    return row === undefined ? 0 : Number(textOf(row, 'count'));
  }

  /** @param keys with stand-ins */
  wholeKeys(keys: readonly RowKey[]): Promise<readonly RowKey[]> {
    return wholeKeys(this.#session, this.#relation, { columns: this.loggedKey, keys });
  }

  targetKeyOf(key: RowKey): RowKey {
    return this.table.isNumbered ? key.map((row) => numberInTarget(this.#number, row)) : key;
  }

  #rowsOf(values: readonly string[]): PartRows {
    return {
      withKeys: (keys) => this.#select(values, hasOneOf(this.#key, keys)),
      next: async (after, count) => {
        const where = after === null ? { text: 'true', parameters: [] } : isBehind(this.#key, after);
        const rows = await this.#select(values, where, count);
        const size = { rows: rows.length, bytes: bytesOfRows(rows) };
        return { rows, size, upTo: rows[count - 1]?.key ?? null };
      },
    };
  }

  async #select(
    values: readonly string[],
    { text, parameters }: Condition,
    count?: number,
  ): Promise<readonly CopiedRow[]> {
    const selected = [
      ...this.#key.map(({ name }, index) => `entry.${quoteIdentifier(name)}::text AS k${String(index)}`),
      ...values.map((value, index) => `${value} AS v${String(index)}`),
    ];
    const order = count === undefined ? '' : ` ORDER BY ${keyOrder(this.#key)} LIMIT ${String(count)}`;
    const rows = await this.#session.rows(
      `SELECT ${selected.join(', ')} FROM ${this.#relation} AS entry WHERE ${text}${order}`,
      parameters,
    );
    return rows.map((row) => {
      const key = this.#key.map((_, index) => textOf(row, `k${String(index)}`));
      const texts = values.map((_, index) => textOrNull(row, `v${String(index)}`));
      return { key, targetKey: this.targetKeyOf(key), values: texts };
    });
  }
}

const relationOf = (number: number): string => `pg_temp.${quoteIdentifier(`part_${String(number)}`)}`;

/** Positions of the columns in binary log events, by name. */
export async function placesOf(
  session: SqlSession,
  { database, table, at }: Pick<TablePart, 'database' | 'table'> & { readonly at: number },
): Promise<ReadonlyMap<string, number>> {
  const select = `SELECT COLUMN_NAME, ORDINAL_POSITION FROM information_schema.COLUMNS
    WHERE TABLE_SCHEMA = ${quoteMysqlText(database)} AND TABLE_NAME = ${quoteMysqlText(table)}`;
  const rows = await session.rows(
    'SELECT found[1] AS name, found[2] AS place FROM kluster.query_on_shard($1, $2) AS found',
    [at, select],
  );
  return new Map(rows.map((row) => [textOf(row, 'name'), Number(textOf(row, 'place')) - 1]));
}

async function collatableTypes(session: SqlSession, { from }: CopiedTable): Promise<ReadonlySet<string>> {
  const rows = await session.rows(
    'SELECT name FROM unnest($1::text[]) AS name JOIN pg_type ON oid = to_regtype(name) WHERE typcollation <> 0',
    [textArray(from.columns.map(({ type }) => type))],
  );
  return new Set(rows.map((row) => textOf(row, 'name')));
}
