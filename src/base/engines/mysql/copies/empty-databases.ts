import { textOf, type SqlSession, overAllTables } from '../../sql.ts';
import { quoteIdentifier } from '../session/quote.ts';

/**
 * An image has only files, so the directory of a database without tables is missing in a restored copy. The server
 * still knows the database, but can put no table into it. This creates these databases again, outside of the binary
 * log. The server does it, because only it knows how it spells names as directories.
 * @param session on a read-only server without other clients
 */
export async function recreateEmptyDatabases(session: SqlSession): Promise<void> {
  const empty = await session.rows(
    `SELECT SCHEMA_NAME AS name FROM information_schema.SCHEMATA
      WHERE SCHEMA_NAME NOT IN (SELECT TABLE_SCHEMA FROM information_schema.TABLES)
        AND SCHEMA_NAME NOT IN (SELECT ROUTINE_SCHEMA FROM information_schema.ROUTINES)
        AND SCHEMA_NAME NOT IN (SELECT EVENT_SCHEMA FROM information_schema.EVENTS)`,
    [],
    overAllTables,
  );
  if (empty.length === 0) return;
  await session.query('SET SESSION sql_log_bin = OFF');
  await session.query('SET GLOBAL super_read_only = OFF');
  for (const row of empty) {
    const name = quoteIdentifier(textOf(row, 'name'));
    const [shown] = await session.query(`SHOW CREATE DATABASE ${name}`);
    if (shown === undefined) throw new TypeError('SHOW CREATE gave no row');
    // Without IF EXISTS, the missing directory is an error.
    await session.query(`DROP DATABASE IF EXISTS ${name}`);
    await session.query(textOf(shown, 'Create Database'));
  }
  await session.query('SET GLOBAL super_read_only = ON');
  await session.query('SET SESSION sql_log_bin = ON');
}
