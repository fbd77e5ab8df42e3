import { numberOf, textOf, type SqlRow, type SqlSession, overAllTables } from '../sql.ts';
import { ownSchemas, type TableName } from './user-tables.ts';

export interface TableUse extends TableName {
  /** Size of the file on this server. */
  readonly bytes: number;
  /** Number of rows, estimated by the server. */
  readonly rows: number;
  /** Rows read or written since the server was started; 0 if the server does not count them. */
  readonly accesses: number;
  /** Seconds since 1970; 0 if the table has not changed since the server was started. */
  readonly changedAt: number;
}

const keyOf = (row: SqlRow): string => `${textOf(row, 'db')}/${textOf(row, 'name')}`;

/** Size and use of each table of a server. */
export async function readTableUse(session: SqlSession): Promise<readonly TableUse[]> {
  // By default the server caches these values for a day.
  await session.query('SET SESSION information_schema_stats_expiry = 0');
  const rows = await session.rows(
    `SELECT found.TABLE_SCHEMA AS db, found.TABLE_NAME AS name, COALESCE(UNIX_TIMESTAMP(found.UPDATE_TIME), 0) AS changed_at,
            COALESCE(found.TABLE_ROWS, 0) AS table_rows, file.FILE_SIZE AS bytes
       FROM information_schema.TABLES AS found
       JOIN information_schema.INNODB_TABLESPACES AS file ON file.NAME = CONCAT(found.TABLE_SCHEMA, '/', found.TABLE_NAME)
      WHERE found.TABLE_TYPE = 'BASE TABLE' AND found.TABLE_SCHEMA NOT IN (${ownSchemas.map(() => '?').join(', ')})`,
    ownSchemas,
    overAllTables,
  );
  // Not a join: performance_schema would scan all its rows for each table.
  const counts = await session.rows(
    `SELECT OBJECT_SCHEMA AS db, OBJECT_NAME AS name, COUNT_STAR AS accesses
       FROM performance_schema.table_io_waits_summary_by_table WHERE OBJECT_TYPE = 'TABLE'`,
    [],
    overAllTables,
  );
  const accesses = new Map(counts.map((row) => [keyOf(row), numberOf(row, 'accesses')]));
  return rows.map((row) => ({
    database: textOf(row, 'db'),
    table: textOf(row, 'name'),
    bytes: numberOf(row, 'bytes'),
    rows: numberOf(row, 'table_rows'),
    accesses: accesses.get(keyOf(row)) ?? 0,
    changedAt: numberOf(row, 'changed_at'),
  }));
}
