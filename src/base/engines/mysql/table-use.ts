import { numberOf, textOf, type SqlRow, type SqlSession, overAllTables } from '../sql.ts';
import { ownSchemas, type TableName } from './user-tables.ts';

export interface TableUse extends TableName {
  /** Size of the file on this server. */
  readonly bytes: number;
  /** Number of rows, estimated by the server. */
  readonly rows: number;
  /** Rows read or written since the server was started; 0 if the server does not count them. */
  readonly accesses: number;
  /** Seconds since 1970 of its last change, or of its statistics; 0: unknown. */
  readonly changedAt: number;
}

const keyOf = (row: SqlRow): string => `${textOf(row, 'db')}/${textOf(row, 'name')}`;

const byTable = (rows: readonly SqlRow[]): ReadonlyMap<string, SqlRow> =>
  new Map(rows.map((row) => [keyOf(row), row]));

/** For a current estimate the server must open the table. Thousands take seconds, and push those of applications out of its cache. */
const mostOpened = 500;

/** Current ones for the largest tables in use, and the stored statistics for the others. */
async function readEstimates(
  session: SqlSession,
  bySize: readonly SqlRow[],
): Promise<ReadonlyMap<string, SqlRow>> {
  const stored = await session.rows(
    'SELECT database_name AS db, table_name AS name, UNIX_TIMESTAMP(last_update) AS changed_at, n_rows AS table_rows FROM mysql.innodb_table_stats',
    [],
    overAllTables,
  );
  const open = new Set(
    (await session.query('SHOW OPEN TABLES')).map(
      (row) => `${textOf(row, 'Database')}/${textOf(row, 'Table')}`,
    ),
  );
  const chosen = bySize
    .toSorted((a, b) => Number(open.has(keyOf(b))) - Number(open.has(keyOf(a))))
    .slice(0, mostOpened);
  // By default the server caches these values for a day.
  await session.query('SET SESSION information_schema_stats_expiry = 0');
  const current = await session.rows(
    `SELECT TABLE_SCHEMA AS db, TABLE_NAME AS name, COALESCE(UNIX_TIMESTAMP(UPDATE_TIME), 0) AS changed_at, COALESCE(TABLE_ROWS, 0) AS table_rows
       FROM information_schema.TABLES WHERE CONCAT(TABLE_SCHEMA, '/', TABLE_NAME) IN (${chosen.map(() => '?').join(', ')})`,
    chosen.map(keyOf),
    overAllTables,
  );
  return byTable([...stored, ...current]);
}

const readSizes = (session: SqlSession): Promise<readonly SqlRow[]> =>
  session.rows(
    `SELECT found.TABLE_SCHEMA AS db, found.TABLE_NAME AS name, file.FILE_SIZE AS bytes
       FROM information_schema.TABLES AS found
       JOIN information_schema.INNODB_TABLESPACES AS file ON file.NAME = CONCAT(found.TABLE_SCHEMA, '/', found.TABLE_NAME)
      WHERE found.TABLE_TYPE = 'BASE TABLE' AND found.TABLE_SCHEMA NOT IN (${ownSchemas.map(() => '?').join(', ')})`,
    ownSchemas,
    overAllTables,
  );

/** Of all tables of applications on a server. */
export async function readTableBytes(session: SqlSession): Promise<number> {
  return (await readSizes(session)).reduce((sum, table) => sum + numberOf(table, 'bytes'), 0);
}

/** Size and use of each table of a server. */
export async function readTableUse(session: SqlSession): Promise<readonly TableUse[]> {
  const tables = await readSizes(session);
  if (tables.length === 0) return [];
  const estimates = await readEstimates(
    session,
    tables.toSorted((a, b) => numberOf(b, 'bytes') - numberOf(a, 'bytes')),
  );
  // Not a join: performance_schema would scan all its rows for each table.
  const counts = byTable(
    await session.rows(
      `SELECT OBJECT_SCHEMA AS db, OBJECT_NAME AS name, COUNT_STAR AS accesses
       FROM performance_schema.table_io_waits_summary_by_table WHERE OBJECT_TYPE = 'TABLE'`,
      [],
      overAllTables,
    ),
  );
  return tables.map((table) => {
    const key = keyOf(table);
    const row = {
      table_rows: 0,
      changed_at: 0,
      accesses: 0,
      ...estimates.get(key),
      ...counts.get(key),
      ...table,
    };
    return {
      database: textOf(row, 'db'),
      table: textOf(row, 'name'),
      bytes: numberOf(row, 'bytes'),
      rows: numberOf(row, 'table_rows'),
      accesses: numberOf(row, 'accesses'),
      changedAt: numberOf(row, 'changed_at'),
    };
  });
}
