import { createHash } from 'node:crypto';
import { textOf, type SqlSession, overAllTables, numberOf } from '../sql.ts';
import { EngineSqlError } from '../sql-error.ts';
import { atTable } from './at-table.ts';
import { quoteIdentifier, quoteTable } from './session/quote.ts';
import { runShownDefinition } from './shown-definition.ts';
import { oldTablesDatabase, type TableName } from './user-tables.ts';
import { KlusterError } from '../../core/errors/kluster-error.ts';
import { stalledMs } from '../../core/progress.ts';

/**
 * Copies tables to another server as files (MySQL manual, "Importing InnoDB Tables"). There they are in a
 * separate database until applications use them.
 */

/** In seconds; a longer wait for a table lock would block all later users of the table. */
const lockSeconds = 5;
/** ER_TABLESPACE_DISCARDED: the table was created without files, which will be imported. */
const discarded = 1814;
/** ER_INNODB_INDEX_CORRUPT, which is only a warning in an import. */
const corruptIndex = 1817;

/** Servers of one series with the same page size can read each other's files (MySQL manual, "Importing InnoDB Tables"). */
export async function readFileFormat(session: SqlSession): Promise<string> {
  const [row] = await session.rows(
    "SELECT CONCAT('MySQL ', SUBSTRING_INDEX(VERSION(), '.', 2), ' with pages of ', @@GLOBAL.innodb_page_size, ' bytes') AS format",
  );
  return row === undefined ? '' : textOf(row, 'format');
}

/**
 * The tables in which columns were added or dropped without a rebuild. Other servers cannot read their files.
 */
export async function withFormerColumns<Table extends TableName>(
  session: SqlSession,
  tables: readonly Table[],
): Promise<readonly Table[]> {
  // One statement for all, because the server reads every table for these views, whatever the condition is.
  const rows = await session.rows(
    `SELECT file.NAME AS name FROM information_schema.INNODB_TABLESPACES AS file
       JOIN information_schema.INNODB_TABLES AS known ON known.SPACE = file.SPACE
      WHERE known.TOTAL_ROW_VERSIONS > 0`,
    [],
    overAllTables,
  );
  const names = new Set(rows.map((row) => textOf(row, 'name')));
  return tables.filter(({ database, table }) => names.has(`${database}/${table}`));
}

/**
 * An import expects one entry for each row in every index that has deleted entries, and marks the index as corrupt otherwise
 * (row0import.cc). A multi-valued index has more.
 */
export async function hasMultiValuedIndex(
  session: SqlSession,
  tables: readonly TableName[],
): Promise<boolean> {
  for (const { database, table } of tables) {
    const rows = await session.rows(
      `SELECT 1 FROM information_schema.STATISTICS WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ? AND EXPRESSION LIKE '% array)' LIMIT 1`,
      [database, table],
    );
    if (rows.length > 0) return true;
  }
  return false;
}

/** The table can be read and written meanwhile. */
export async function rebuildTable(session: SqlSession, table: TableName): Promise<void> {
  await session.query(`SET SESSION lock_wait_timeout = ${String(lockSeconds)}`);
  await session.query(`ALTER TABLE ${quoteTable(table)} FORCE, ALGORITHM = INPLACE, LOCK = NONE`, {
    timeoutMs: stalledMs,
  });
}

export interface Renaming {
  readonly from: TableName;
  readonly to: TableName;
}

/** The text between the table name and the end of CREATE TABLE, without foreign keys. */
async function definitionOf(
  session: SqlSession,
  table: TableName,
): Promise<{ readonly definition: string; readonly foreignKeys: readonly string[] }> {
  const [created] = await session.query(`SHOW CREATE TABLE ${quoteTable(table)}`);
  const text = created === undefined ? '' : textOf(created, 'Create Table');
  const beginning = `CREATE TABLE ${quoteIdentifier(table.table)} (\n`;
  const lines = text.slice(beginning.length).split('\n');
  const end = lines.findLastIndex((line) => line.startsWith(')'));
  if (!text.startsWith(beginning) || end === -1)
    throw new TypeError(`not the definition of a table: ${text}`);
  const parts = lines.slice(0, end);
  const rest = parts.filter((line) => !foreignKey.test(line)).join('\n');
  return {
    definition: `(${rest.replace(/,$/, '')}\n${lines.slice(end).join('\n')}`,
    foreignKeys: parts.filter((line) => foreignKey.test(line)).map((line) => line.trim().replace(/,$/, '')),
  };
}

/** Changes with the columns, indexes, checks and options of the table, but not with its rows. */
export async function definitionDigest(session: SqlSession, table: TableName): Promise<string> {
  const { definition } = await definitionOf(session, table);
  const withoutCounter = definition.replace(/^(\) ENGINE=\w+) AUTO_INCREMENT=\d+/m, '$1');
  return createHash('sha256').update(withoutCounter).digest('hex');
}

const name = '`(?:[^`]|``)+`';
const foreignKey = new RegExp(`^ *CONSTRAINT ${name} FOREIGN KEY `);
const reference = new RegExp(` REFERENCES ((?:${name}\\.)?${name}) `);

/** Creates a database with the same settings on another server, without tables. Can be repeated. */
export async function copyDatabase(session: SqlSession, there: SqlSession, database: string): Promise<void> {
  // Even for an existing database, CREATE waits for all transactions that write in it, and holds up new ones.
  const known = await there.rows('SELECT 1 FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = ?', [
    database,
  ]);
  if (known.length > 0) return;
  const [home] = await session.query(`SHOW CREATE DATABASE IF NOT EXISTS ${quoteIdentifier(database)}`);
  if (home === undefined) throw new TypeError('SHOW CREATE gave no row');
  await there.query(textOf(home, 'Create Database'));
}

/** Creates an empty table on another server, without foreign keys. A table of an earlier attempt is replaced. */
export async function makeEmptyCopy(
  session: SqlSession,
  there: SqlSession,
  { from, to }: Renaming,
): Promise<void> {
  const { definition } = await definitionOf(session, from);
  await copyDatabase(session, there, from.database);
  await there.query(`CREATE DATABASE IF NOT EXISTS ${quoteIdentifier(to.database)}`);
  await dropTables(there, [to]);
  await runShownDefinition(there, `CREATE TABLE ${quoteTable(to)} ${definition}`);
}

/** From now on an empty table waits for imported files. */
export async function expectFiles(session: SqlSession, table: TableName): Promise<void> {
  await session.query(`ALTER TABLE ${quoteTable(table)} DISCARD TABLESPACE`);
}

/** Adds the foreign keys between the copied tables, after the rows have been copied. Can be repeated. */
export async function linkCopies(
  session: SqlSession,
  there: SqlSession,
  copies: readonly Renaming[],
): Promise<void> {
  // Not checked, because the rows satisfied the same foreign keys in the original tables.
  await there.query('SET SESSION foreign_key_checks = 0');
  for (const { from, to } of copies) {
    const { foreignKeys } = await definitionOf(session, from);
    const known = await definitionOf(there, to);
    const missing = foreignKeys
      .map((text) =>
        text.replace(reference, (_, referred: string) => {
          const copy = copies.find(
            (one) =>
              referred === quoteTable(one.from) ||
              (one.from.database === from.database && referred === quoteIdentifier(one.from.table)),
          );
          if (copy === undefined) throw new TypeError(`${referred} is not copied with ${from.table}`);
          return ` REFERENCES ${quoteTable(copy.to)} `;
        }),
      )
      .filter((text) => !known.foreignKeys.some((one) => nameOf(one) === nameOf(text)));
    if (missing.length === 0) continue;
    const added = missing.map((text) => `ADD ${text}`).join(', ');
    await atTable(from, () =>
      there.query(`ALTER TABLE ${quoteTable(to)} ${added}`, { timeoutMs: stalledMs }),
    );
  }
  await there.query('SET SESSION foreign_key_checks = 1');
}

/**
 * Drops the foreign keys of tables that are no longer used. Their names must be unique in a database, and new
 * tables may need them.
 */
export async function unlinkTables(session: SqlSession, tables: readonly TableName[]): Promise<void> {
  for (const table of tables) {
    if (!(await exists(session, table))) continue;
    const { foreignKeys } = await definitionOf(session, table);
    if (foreignKeys.length === 0) continue;
    const dropped = foreignKeys.map((text) => `DROP FOREIGN KEY ${nameOf(text)}`).join(', ');
    await session.query(`ALTER TABLE ${quoteTable(table)} ${dropped}`);
  }
}

const nameOf = (text: string): string => new RegExp(`^CONSTRAINT (${name}) `).exec(text)?.[1] ?? '';

export async function dropTables(session: SqlSession, tables: readonly TableName[]): Promise<void> {
  await session.query('SET SESSION foreign_key_checks = 0');
  for (const table of tables) {
    await session.query(`DROP TABLE IF EXISTS ${quoteTable(table)}`, { timeoutMs: stalledMs });
  }
}

/** Paths below the data directory, in the order of the tables. */
export async function filesOfTables(
  session: SqlSession,
  tables: readonly TableName[],
): Promise<readonly string[]> {
  const files: string[] = [];
  for (const { database, table } of tables) {
    const [row] = await session.rows(
      `SELECT FILE_NAME AS name FROM information_schema.FILES WHERE TABLESPACE_NAME = CONCAT(?, '/', ?)`,
      [database, table],
    );
    if (row === undefined) throw new TypeError(`${database}.${table} has no file of its own`);
    files.push(textOf(row, 'name').replace(/^\.\//, ''));
  }
  return files;
}

/**
 * Flushes the files of the tables to disk and locks the tables, until the returned function is called. That
 * function throws if the server has released the locks before.
 */
export async function holdStill(
  session: SqlSession,
  tables: readonly TableName[],
): Promise<() => Promise<void>> {
  await session.query(`SET SESSION lock_wait_timeout = ${String(lockSeconds)}`);
  await session.rows('SELECT GET_LOCK(?, 0)', [heldLock]);
  await session.query(`FLUSH TABLES ${tables.map(quoteTable).join(', ')} FOR EXPORT`, {
    timeoutMs: stalledMs,
  });
  return async () => {
    await session.query('UNLOCK TABLES');
    await session.rows('SELECT RELEASE_LOCK(?)', [heldLock]);
  };
}

const heldLock = 'kluster_files_held';

/** Such a replica cannot be cloned: a clone waits for the XA transactions that wait behind the locks. */
export async function isHeldStill(session: SqlSession): Promise<boolean> {
  return (await stillHolder(session)) !== 0;
}

/** The connection of `holdStill`; 0 without one. */
export async function stillHolder(session: SqlSession): Promise<number> {
  const [row] = await session.rows('SELECT COALESCE(IS_USED_LOCK(?), 0) AS held', [heldLock]);
  return row === undefined ? 0 : numberOf(row, 'held');
}

/**
 * Imports the files of a table. Replicas import their own files, which must be there too. Can be repeated.
 */
export async function importTable(session: SqlSession, table: TableName): Promise<void> {
  try {
    await session.query(`SELECT 1 FROM ${quoteTable(table)} LIMIT 1`);
  } catch (error) {
    if (!(error instanceof EngineSqlError) || error.errno !== discarded) throw error;
    await session.query(`ALTER TABLE ${quoteTable(table)} IMPORT TABLESPACE`, { timeoutMs: stalledMs });
    const damage = (await session.query('SHOW WARNINGS')).find(
      (row) => numberOf(row, 'Code') === corruptIndex,
    );
    if (damage !== undefined)
      throw new KlusterError(
        'moved_rows_differ',
        `MySQL has imported a damaged index: ${textOf(damage, 'Message')}`,
      );
  }
}

/**
 * Locks the tables, so that nobody else uses them until the session has renamed them or unlocks them.
 * `renameTables` works in such a session.
 */
export async function lockTables(session: SqlSession, tables: readonly TableName[]): Promise<void> {
  await session.query(`LOCK TABLES ${tables.map((table) => `${quoteTable(table)} WRITE`).join(', ')}`);
}

export async function unlockTables(session: SqlSession): Promise<void> {
  await session.query('UNLOCK TABLES');
}

/**
 * Prepares `renameTables`: creates the database for old tables, and limits the wait for locks to a second,
 * because all other statements for these tables wait meanwhile. If this machine dies, the server releases the locks
 * of the session after a minute.
 */
export async function expectRenaming(session: SqlSession): Promise<void> {
  await session.query(`CREATE DATABASE IF NOT EXISTS ${quoteIdentifier(oldTablesDatabase)}`);
  await session.query('SET SESSION lock_wait_timeout = 1, wait_timeout = 60');
}

/**
 * A comment in the binary log. It tells readers of the log that the definition of the table has not changed.
 */
export const renamingMark = '/* kluster move */';

/** Renames all tables in one atomic statement. */
export async function renameTables(session: SqlSession, renamings: readonly Renaming[]): Promise<void> {
  if (renamings.length === 0) return;
  const pairs = renamings.map(({ from, to }) => `${quoteTable(from)} TO ${quoteTable(to)}`);
  await session.query(`RENAME ${renamingMark} TABLE ${pairs.join(', ')}`);
}

/** The tables that exist under the first name, but not under the second one. */
export async function renamable(
  session: SqlSession,
  renamings: readonly Renaming[],
): Promise<readonly Renaming[]> {
  const found: Renaming[] = [];
  for (const renaming of renamings) {
    if ((await exists(session, renaming.from)) && !(await exists(session, renaming.to))) found.push(renaming);
  }
  return found;
}

export async function exists(session: SqlSession, { database, table }: TableName): Promise<boolean> {
  const rows = await session.rows(
    'SELECT 1 AS found FROM information_schema.TABLES WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ?',
    [database, table],
  );
  return rows.length > 0;
}
