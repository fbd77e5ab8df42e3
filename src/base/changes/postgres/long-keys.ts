import { quoteIdentifier } from '../../engines/postgres/quote.ts';
import { textOf, type SqlSession } from '../../engines/sql.ts';
import type { RowKey } from '../rows/changed-keys.ts';
import { digestDigits, readStandIn, type StandIn } from '../rows/stand-in.ts';
import type { KeyColumn } from './key-condition.ts';

export interface LoggedColumn extends KeyColumn {
  /** Null if the source stores all values of the column as they are. */
  readonly standIns: 'text' | 'bytea' | null;
}

/** Keys from a binary log that have stand-ins. */
export interface LongKeys {
  readonly columns: readonly LoggedColumn[];
  readonly keys: readonly RowKey[];
}

const standInOf = ({ standIns }: LoggedColumn, value = ''): StandIn | null =>
  standIns === null ? null : readStandIn(value, standIns === 'bytea');

export const hasStandIn = (columns: readonly LoggedColumn[], key: RowKey): boolean =>
  columns.some((column, index) => standInOf(column, key[index]) !== null);

/** The least bytea above all that begin with these bytes; null if there is none. */
function above(beginning: string): string | null {
  const bytes = Buffer.from(beginning.slice(2), 'hex');
  const last = bytes.findLastIndex((byte) => byte < 255);
  if (last < 0) return null;
  bytes.writeUInt8(bytes.readUInt8(last) + 1, last);
  return `\\x${bytes.toString('hex', 0, last + 1)}`;
}

/** A shard can check `near` with its index. `exact` completes it. */
function conditionsFor(
  column: LoggedColumn,
  value: string,
  parameter: (value: string) => string,
): { readonly near: string; readonly exact: string } {
  const name = `entry.${quoteIdentifier(column.name)}`;
  const standIn = standInOf(column, value);
  if (standIn === null) {
    const equals = `${name} = ${parameter(value)}::${column.type}`;
    return { near: equals, exact: equals };
  }
  const { beginning, digest } = standIn;
  const bytes = column.standIns === 'bytea' ? name : `convert_to(${name}::text, 'UTF8')`;
  // The second finds a stand-in that was copied as a value, because its column has got the overflow meanwhile.
  const exact = `${parameter(digest)}::text IN (left(encode(sha256(${bytes}), 'hex'), ${String(digestDigits)}),
    right(encode(${bytes}, 'escape'), ${String(digestDigits)}))`;
  if (column.standIns === 'text')
    return { near: `${name}::text LIKE ${parameter(`${beginning.replace(/[\\%_]/gu, '\\$&')}%`)}`, exact };
  const end = above(beginning);
  const below = end === null ? '' : ` AND ${name} < ${parameter(end)}::bytea`;
  return { near: `${name} >= ${parameter(beginning)}::bytea${below}`, exact };
}

/** The keys with their whole values, as far as a table has such rows. */
export async function wholeKeys(
  session: SqlSession,
  table: string,
  { columns, keys }: LongKeys,
): Promise<readonly RowKey[]> {
  const parameters: string[] = [];
  const conditions = keys.map((key) =>
    columns.map((column, index) =>
      conditionsFor(column, key[index] ?? '', (value) => `$${String(parameters.push(value))}`),
    ),
  );
  const anyKey = (part: 'near' | 'exact'): string =>
    conditions.map((key) => key.map((column) => column[part]).join(' AND ')).join(' OR ');
  const names = columns.map(({ name }, index) => `entry.${quoteIdentifier(name)}::text AS k${String(index)}`);
  const rows = await session.rows(
    `SELECT ${names.join(', ')} FROM ${table} AS entry WHERE (${anyKey('near')}) AND (${anyKey('exact')})`,
    parameters,
  );
  return rows.map((row) => columns.map((_, index) => textOf(row, `k${String(index)}`)));
}
