import { numberOf, textOf, type SqlSession, overAllTables } from '../sql.ts';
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

/** Size and use of each table of a server. */
export async function readTableUse(session: SqlSession): Promise<readonly TableUse[]> {
  // By default the server caches these values for a day.
  await session.query('SET SESSION information_schema_stats_expiry = 0');
  const rows = await session.rows(
    `SELECT found.TABLE_SCHEMA AS db, found.TABLE_NAME AS name, COALESCE(UNIX_TIMESTAMP(found.UPDATE_TIME), 0) AS changed_at,
            COALESCE(found.TABLE_ROWS, 0) AS table_rows, COALESCE(used.COUNT_STAR, 0) AS accesses, file.FILE_SIZE AS bytes
       FROM information_schema.TABLES AS found
       JOIN information_schema.INNODB_TABLESPACES AS file ON file.NAME = CONCAT(found.TABLE_SCHEMA, '/', found.TABLE_NAME)
       LEFT JOIN performance_schema.table_io_waits_summary_by_table AS used
         ON used.OBJECT_TYPE = 'TABLE' AND used.OBJECT_SCHEMA = found.TABLE_SCHEMA AND used.OBJECT_NAME = found.TABLE_NAME
      WHERE found.TABLE_TYPE = 'BASE TABLE' AND found.TABLE_SCHEMA NOT IN (${ownSchemas.map(() => '?').join(', ')})`,
    ownSchemas,
    overAllTables,
  );
  return rows.map((row) => ({
    database: textOf(row, 'db'),
    table: textOf(row, 'name'),
    bytes: numberOf(row, 'bytes'),
    rows: numberOf(row, 'table_rows'),
    accesses: numberOf(row, 'accesses'),
    changedAt: numberOf(row, 'changed_at'),
  }));
}
