import { numberOf, textOf, type SqlSession, overAllTables } from '../sql.ts';
import { proxySchema } from './proxy-directory.ts';

/** Databases of MySQL itself, and those with the identity of the shard and the directory for its proxies. */
export const ownSchemas = [
  'mysql',
  'sys',
  'information_schema',
  'performance_schema',
  'kunlun_sysdb',
  proxySchema,
] as const;

/** Database for copies of tables from another shard until applications use them. */
export const copiesDatabase = 'kluster_moving';
/** Database for old tables that applications now use on another shard. */
export const oldTablesDatabase = 'kluster_moved';

export interface TableName {
  readonly database: string;
  readonly table: string;
}

/** Tables and views of applications. */
export async function readUserTables(session: SqlSession): Promise<readonly TableName[]> {
  const rows = await session.rows(
    `SELECT TABLE_SCHEMA AS db, TABLE_NAME AS name FROM information_schema.TABLES
      WHERE TABLE_SCHEMA NOT IN (${ownSchemas.map(() => '?').join(', ')}) ORDER BY TABLE_SCHEMA, TABLE_NAME`,
    ownSchemas,
    overAllTables,
  );
  return rows.map((row) => ({ database: textOf(row, 'db'), table: textOf(row, 'name') }));
}

/** Tables of applications that wait for imported files, as `database/table`. */
export async function readTablesWithoutFiles(session: SqlSession): Promise<readonly string[]> {
  const rows = await session.rows(
    `SELECT NAME AS name FROM information_schema.INNODB_TABLESPACES
      WHERE STATE = 'discarded' AND SUBSTRING_INDEX(NAME, '/', 1) NOT IN (?, ?) ORDER BY NAME`,
    [copiesDatabase, oldTablesDatabase],
    overAllTables,
  );
  return rows.map((row) => textOf(row, 'name'));
}

/** The names of old tables that applications now use on another shard. */
export async function readOldTables(session: SqlSession): Promise<readonly string[]> {
  const rows = await session.rows(
    'SELECT TABLE_NAME AS name FROM information_schema.TABLES WHERE TABLE_SCHEMA = ? ORDER BY TABLE_NAME',
    [oldTablesDatabase],
  );
  return rows.map((row) => textOf(row, 'name'));
}

/** The tables that applications use, without views, smallest first. Sizes are estimates in bytes. */
export async function readTableSizes(
  session: SqlSession,
): Promise<readonly (TableName & { readonly bytes: number })[]> {
  const others = [...ownSchemas, copiesDatabase, oldTablesDatabase];
  const rows = await session.rows(
    `SELECT TABLE_SCHEMA AS db, TABLE_NAME AS name, COALESCE(DATA_LENGTH, 0) AS bytes FROM information_schema.TABLES
      WHERE TABLE_TYPE = 'BASE TABLE' AND TABLE_SCHEMA NOT IN (${others.map(() => '?').join(', ')})
      ORDER BY bytes, TABLE_SCHEMA, TABLE_NAME`,
    others,
    overAllTables,
  );
  return rows.map((row) => ({
    database: textOf(row, 'db'),
    table: textOf(row, 'name'),
    bytes: numberOf(row, 'bytes'),
  }));
}

/** Whether one of these jobs has left the table with this name in `oldTablesDatabase`. */
export const isOldTableOf = (jobs: readonly number[], name: string): boolean =>
  jobs.some((job) => name.startsWith(`m${String(job)}_`));
