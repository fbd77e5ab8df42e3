import { numberOf, textOf, type SqlParameter, type SqlRow, type SqlSession } from '../sql.ts';
import { quoteIdentifier, quoteTable } from './session/quote.ts';
import type { TableName } from './user-tables.ts';
import { isDeepStrictEqual } from 'node:util';
import { KlusterError } from '../../core/errors/kluster-error.ts';

/** Rows of a table between two primary keys, to work on a large table in pieces. */

/** The values of a primary key. */
export type Key = readonly SqlParameter[];

interface KeyColumn {
  readonly name: string;
  /** The parameter for a value. Texts would be compared with numbers as floating-point numbers, which are inexact. */
  readonly place: string;
  /** Whether it is sorted by a number, but its values are texts or bytes. Keys then contain the number. */
  readonly isNumbered?: boolean;
}

/** What is needed to read and write the rows of a table. */
export interface TableColumns {
  readonly key: readonly KeyColumn[];
  /** All columns except generated ones. */
  readonly stored: readonly string[];
}

/** The rows with keys after `after`, up to and including `upTo`. Null: no limit. */
export interface KeyRange {
  readonly after: Key | null;
  readonly upTo: Key | null;
}

/** A condition with its parameters. */
export interface Condition {
  readonly text: string;
  readonly parameters: readonly SqlParameter[];
}

/** The values of the stored columns. */
export type Row = readonly SqlParameter[];

/** In ms; a range that is read for the first time may have to come from a busy disk. */
export const rangeMs = 600_000;

export async function readColumns(
  session: SqlSession,
  { database, table }: TableName,
): Promise<TableColumns> {
  const columns = await session.rows(
    `SELECT found.COLUMN_NAME AS name, found.DATA_TYPE AS kind, found.COLUMN_TYPE AS type, found.GENERATION_EXPRESSION AS formula,
            part.ORDINAL_POSITION AS place
       FROM information_schema.COLUMNS AS found
       LEFT JOIN information_schema.KEY_COLUMN_USAGE AS part
         ON part.TABLE_SCHEMA = found.TABLE_SCHEMA AND part.TABLE_NAME = found.TABLE_NAME
        AND part.COLUMN_NAME = found.COLUMN_NAME AND part.CONSTRAINT_NAME = 'PRIMARY'
      WHERE found.TABLE_SCHEMA = ? AND found.TABLE_NAME = ?
      ORDER BY part.ORDINAL_POSITION, found.ORDINAL_POSITION`,
    [database, table],
  );
  const key = columns
    .filter((row) => row['place'] !== null)
    .map((row) => ({
      name: textOf(row, 'name'),
      place: placeOf(textOf(row, 'kind'), textOf(row, 'type')),
      isNumbered: numberedKinds.has(textOf(row, 'kind')),
    }));
  if (key.length === 0) throw new TypeError(`${database}.${table} has no primary key`);
  const stored = columns.filter((row) => textOf(row, 'formula') === '').map((row) => textOf(row, 'name'));
  return { key, stored };
}

/** Estimated size of a row; 0 if it is unknown. */
export async function averageBytes(session: SqlSession, { database, table }: TableName): Promise<number> {
  await session.query('SET SESSION information_schema_stats_expiry = 0');
  const [row] = await session.rows(
    'SELECT AVG_ROW_LENGTH AS bytes FROM information_schema.TABLES WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ?',
    [database, table],
  );
  return row === undefined ? 0 : numberOf(row, 'bytes');
}

const numberedKinds: ReadonlySet<string> = new Set(['bit', 'enum', 'set']);

function placeOf(kind: string, type: string): string {
  if (kind.endsWith('int') && !type.includes('unsigned')) return 'CAST(? AS SIGNED)';
  // As UNSIGNED, a parameter above 2^63 would get another value.
  if (kind.endsWith('int') || numberedKinds.has(kind)) return 'CAST(? AS DECIMAL(20,0))';
  const [size] = /\(\d+,\d+\)/.exec(type) ?? [];
  return kind === 'decimal' && size !== undefined ? `CAST(? AS DECIMAL${size})` : '?';
}

export function within({ key }: TableColumns, { after, upTo }: KeyRange): Condition {
  const limits = [
    ...(after === null ? [] : [limit(key, after, { sign: '>', last: '>' })]),
    ...(upTo === null ? [] : [limit(key, upTo, { sign: '<', last: '<=' })]),
  ];
  return {
    text: ['TRUE', ...limits.map(({ text }) => text)].join(' AND '),
    parameters: limits.flatMap(({ parameters }) => parameters),
  };
}

/** Compares column by column, such as `a > ? OR (a = ? AND b > ?)`, because MySQL uses the index only then. */
function limit(
  [column, ...columns]: readonly KeyColumn[],
  [value = null, ...values]: Key,
  signs: { readonly sign: '<' | '>'; readonly last: '<=' | '>' },
): Condition {
  if (column === undefined) throw new RangeError('a key without columns');
  const name = quoteIdentifier(column.name);
  if (columns.length === 0) return { text: `${name} ${signs.last} ${column.place}`, parameters: [value] };
  const { text, parameters } = limit(columns, values, signs);
  return {
    text: `(${name} ${signs.sign} ${column.place} OR (${name} = ${column.place} AND ${text}))`,
    parameters: [value, value, ...parameters],
  };
}

const listed = (names: readonly string[]): string => names.map(quoteIdentifier).join(', ');

/** Another name for a number, so that ORDER BY still means the column and uses the index. */
const labelOf = ({ name, isNumbered }: KeyColumn, index: number): string =>
  isNumbered === true ? `kluster key ${String(index)}` : name;

const selected = (key: readonly KeyColumn[]): string =>
  key
    .map(
      (column, index) =>
        `${quoteIdentifier(column.name)}${column.isNumbered === true ? ' + 0' : ''} AS ${quoteIdentifier(labelOf(column, index))}`,
    )
    .join(', ');

/** Null: the table is empty. */
export async function highestKey(
  session: SqlSession,
  table: TableName,
  { key }: TableColumns,
): Promise<Key | null> {
  const names = key.map(({ name }) => name);
  const order = names.map((name) => `${quoteIdentifier(name)} DESC`).join(', ');
  const [row] = await session.rows(
    `SELECT ${selected(key)} FROM ${quoteTable(table)} ORDER BY ${order} LIMIT 1`,
    [],
    { timeoutMs: rangeMs },
  );
  return row === undefined ? null : valuesOf(row, key.map(labelOf));
}

/** The key of the last of the next `count` rows; null if there are fewer rows. */
export async function nextKey(
  session: SqlSession,
  table: TableName,
  {
    columns,
    after,
    upTo = null,
    count,
  }: {
    readonly columns: TableColumns;
    readonly after: Key | null;
    readonly upTo?: Key | null;
    readonly count: number;
  },
): Promise<Key | null> {
  const names = columns.key.map(({ name }) => name);
  const where = within(columns, { after, upTo });
  const [row] = await session.rows(
    `SELECT ${selected(columns.key)} FROM ${quoteTable(table)} WHERE ${where.text}
      ORDER BY ${listed(names)} LIMIT 1 OFFSET ${String(count - 1)}`,
    where.parameters,
    { timeoutMs: rangeMs },
  );
  if (row === undefined) return null;
  const next = valuesOf(row, columns.key.map(labelOf));
  if (!isDeepStrictEqual(next, after)) return next;
  throw new KlusterError(
    'internal',
    `${quoteTable(table)} cannot be read in ranges: MySQL finds a primary key greater than itself`,
  );
}

const valuesOf = (row: SqlRow, names: readonly string[]): readonly SqlParameter[] =>
  names.map((name) => row[name] ?? null);

/** For the length of a value, in statements and in binary logs. */
const bytesBesideValue = 4;

/** Number and size of the rows. */
export async function measureRange(
  session: SqlSession,
  table: TableName,
  { columns, where }: { readonly columns: TableColumns; readonly where: Condition },
): Promise<{ readonly count: number; readonly bytes: number }> {
  const sums = columns.stored.map(
    (name, index) => `COALESCE(SUM(LENGTH(${quoteIdentifier(name)})), 0) AS b${String(index)}`,
  );
  const [row] = await session.rows(
    `SELECT COUNT(*) AS n, ${sums.join(', ')} FROM ${quoteTable(table)} WHERE ${where.text}`,
    where.parameters,
    { timeoutMs: rangeMs },
  );
  if (row === undefined) return { count: 0, bytes: 0 };
  const count = numberOf(row, 'n');
  const values = sums.reduce((sum, _, index) => sum + numberOf(row, `b${String(index)}`), 0);
  return { count, bytes: values + count * sums.length * bytesBesideValue };
}

export async function readRange(
  session: SqlSession,
  table: TableName,
  { columns, where }: { readonly columns: TableColumns; readonly where: Condition },
): Promise<readonly Row[]> {
  const rows = await session.rows(
    `SELECT ${listed(columns.stored)} FROM ${quoteTable(table)} WHERE ${where.text}`,
    where.parameters,
    { timeoutMs: rangeMs },
  );
  return rows.map((row) => valuesOf(row, columns.stored));
}

export async function deleteRange(session: SqlSession, table: TableName, where: Condition): Promise<void> {
  await session.execute(`DELETE FROM ${quoteTable(table)} WHERE ${where.text}`, where.parameters, {
    timeoutMs: rangeMs,
  });
}

/** Limits of a prepared statement of MySQL are 65,535 parameters. */
const parametersAtOnce = 50_000;
const rowsAtOnce = 200;

/** Inserts rows. A row with the same value in a unique key is deleted. */
export async function replaceRows(
  session: SqlSession,
  table: TableName,
  { columns, rows }: { readonly columns: TableColumns; readonly rows: readonly Row[] },
): Promise<void> {
  const size = Math.max(1, Math.min(rowsAtOnce, Math.floor(parametersAtOnce / columns.stored.length)));
  const row = `(${columns.stored.map(() => '?').join(', ')})`;
  for (let at = 0; at < rows.length; at += size) {
    const some = rows.slice(at, at + size);
    await session.execute(
      `REPLACE INTO ${quoteTable(table)} (${listed(columns.stored)}) VALUES ${some.map(() => row).join(', ')}`,
      some.flat(),
      { timeoutMs: rangeMs },
    );
  }
}
