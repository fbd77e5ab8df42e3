import { numberOf, textOf, type SqlSession } from '../sql.ts';
import { EngineSqlError } from '../sql-error.ts';
import { quoteIdentifier } from './session/quote.ts';
import { runShownDefinition } from './shown-definition.ts';
import { ownSchemas, type TableName } from './user-tables.ts';
import { stalledMs } from '../../core/progress.ts';

/**
 * A table on each shard that tells compute nodes which added shards have the mirrored tables. See
 * `compute/src/table/mirrors.h` for the rules of writes.
 */

const noSuchTable = 1146;
const definitionTimeoutMs = 60_000;

/** The recorded shards; empty until the first shard is added. */
export async function readMirrors(session: SqlSession): Promise<readonly number[]> {
  try {
    const rows = await session.rows('SELECT shard_id FROM kunlun_sysdb.kluster_mirrors ORDER BY shard_id');
    return rows.map((row) => numberOf(row, 'shard_id'));
  } catch (error) {
    if (error instanceof EngineSqlError && error.errno === noSuchTable) return [];
    throw error;
  }
}

/** Can be repeated. */
export async function recordMirrors(session: SqlSession, shards: readonly number[]): Promise<void> {
  await session.query(
    'CREATE TABLE IF NOT EXISTS kunlun_sysdb.kluster_mirrors (shard_id INT UNSIGNED NOT NULL PRIMARY KEY)',
  );
  for (const shard of shards) {
    await session.execute('INSERT IGNORE INTO kunlun_sysdb.kluster_mirrors VALUES (?)', [shard]);
  }
}

/** Can be repeated. */
export async function forgetMirror(session: SqlSession, shard: number): Promise<void> {
  if (!(await readMirrors(session)).includes(shard)) return;
  await session.execute('DELETE FROM kunlun_sysdb.kluster_mirrors WHERE shard_id = ?', [shard]);
}

/** Statements that create these tables, empty, and their databases. Existing tables are replaced. */
export async function readDefinitions(
  session: SqlSession,
  tables: readonly TableName[],
): Promise<readonly string[]> {
  const statements: string[] = ['SET SESSION foreign_key_checks = 0'];
  for (const database of new Set(tables.map((table) => table.database))) {
    const name = quoteIdentifier(database);
    statements.push(
      await definitionOf(session, `DATABASE IF NOT EXISTS ${name}`, 'Create Database'),
      `USE ${name}`,
    );
    for (const { table } of tables.filter((candidate) => candidate.database === database)) {
      const own = `${name}.${quoteIdentifier(table)}`;
      statements.push(
        `DROP TABLE IF EXISTS ${own}`,
        await definitionOf(session, `TABLE ${own}`, 'Create Table'),
      );
    }
  }
  return statements;
}

async function definitionOf(session: SqlSession, what: string, column: string): Promise<string> {
  const [row] = await session.query(`SHOW CREATE ${what}`);
  if (row === undefined) throw new TypeError(`SHOW CREATE ${what} gave no row`);
  return textOf(row, column);
}

export async function define(session: SqlSession, definitions: readonly string[]): Promise<void> {
  for (const definition of definitions) {
    await runShownDefinition(session, definition, definitionTimeoutMs);
  }
}

/** For a shard that nobody uses yet. */
export async function dropUserDatabases(session: SqlSession, except: readonly string[] = []): Promise<void> {
  const kept = [...ownSchemas, ...except];
  const databases = await session.rows(
    `SELECT SCHEMA_NAME AS name FROM information_schema.SCHEMATA
      WHERE SCHEMA_NAME NOT IN (${kept.map(() => '?').join(', ')})`,
    kept,
  );
  for (const row of databases)
    await session.query(`DROP DATABASE ${quoteIdentifier(textOf(row, 'name'))}`, { timeoutMs: stalledMs });
}

/** Open transactions of this user, and all prepared transactions (XA). */
export async function countTransactions(session: SqlSession, user: string): Promise<number> {
  const [row] = await session.rows(
    `SELECT COUNT(*) AS found FROM information_schema.INNODB_TRX AS trx
       JOIN information_schema.PROCESSLIST AS client ON client.ID = trx.trx_mysql_thread_id
      WHERE client.USER = ?`,
    [user],
  );
  const prepared = await session.query('XA RECOVER');
  return prepared.length + (row === undefined ? 0 : numberOf(row, 'found'));
}
