import type { SqlParameter, SqlRow } from '../../../base/engines/sql.ts';

export { numberOf, textOf, textOrNull, type SqlRow } from '../../../base/engines/sql.ts';

/** A statement parameter. Dates are sent as UTC with milliseconds. */
export type SqlValue = SqlParameter | Date;

export interface SqlChange {
  /** AUTO_INCREMENT value of the new row; 0 if there is none. */
  readonly insertId: number;
  /** Number of matching rows, including rows that an UPDATE did not change. */
  readonly affectedRows: number;
}

/** Prepared statements in one transaction. They fail with MetadataError. */
export interface Sql {
  /** Runs a query and parses each row. */
  rows<T>(text: string, parameters: readonly SqlValue[], parse: (row: SqlRow) => T): Promise<readonly T[]>;
  execute(text: string, parameters?: readonly SqlValue[]): Promise<SqlChange>;
}

/** The first row; undefined if there is none. */
export async function firstRow<T>(
  sql: Sql,
  text: string,
  parameters: readonly SqlValue[],
  parse: (row: SqlRow) => T,
): Promise<T | undefined> {
  const [row] = await sql.rows(text, parameters, parse);
  return row;
}

/** A subquery for a list of ids in one parameter, `JSON.stringify(ids)`: `WHERE id IN ${givenIds}`. */
export const givenIds = `(SELECT given.id FROM JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT PATH '$')) AS given)`;

/** Formats a date in UTC for MySQL. The catalog's sessions use time_zone '+00:00'. */
export function timestampText(date: Date): string {
  return date.toISOString().replace('T', ' ').replace('Z', '');
}
