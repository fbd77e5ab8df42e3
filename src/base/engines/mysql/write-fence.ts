import { EngineSqlError } from '../sql-error.ts';
import { numberOf, textOf, type SqlSession } from '../sql.ts';
import { quoteIdentifier, quoteTable, quoteText } from './session/quote.ts';
import { copiesDatabase, type TableName } from './user-tables.ts';

export interface ClosedTable extends TableName {
  /** Error message for clients that write; at most 128 characters. */
  readonly message: string;
}

/** ER_LOCK_WAIT_TIMEOUT */
const lockTimeout = 1205;
/** In seconds; all statements for these tables wait meanwhile. */
const patience = 1;
const messageCharacters = 128;
const changes = ['INSERT', 'UPDATE', 'DELETE'] as const;
/** SQLSTATE object_not_in_prerequisite_state of PostgreSQL. */
const sqlState = '55000';

/** Mark of the tables that a repartition_tables job has closed. */
export const fenceOf = (job: number): string => `kluster_moved_${String(job)}`;
/** Pattern for the marks of all such jobs. */
export const anyFence = 'kluster_moved_[0-9]+';

const triggerOf = (mark: string, index: number, change: string): string =>
  `${mark}_${String(index)}_${change.toLowerCase()}`;

const keyOf = ({ database, table }: TableName, change: string): string => `${database}\0${table}\0${change}`;

interface FenceTrigger extends TableName {
  readonly name: string;
  readonly index: number;
  readonly change: string;
}

async function triggersOf(session: SqlSession, mark: string): Promise<readonly FenceTrigger[]> {
  const rows = await session.rows(
    `SELECT TRIGGER_SCHEMA AS db, EVENT_OBJECT_TABLE AS tab, TRIGGER_NAME AS name, EVENT_MANIPULATION AS event
       FROM information_schema.TRIGGERS WHERE TRIGGER_NAME REGEXP ?`,
    [`^${mark}_[0-9]+_(insert|update|delete)$`],
  );
  return rows.map((row) => ({
    database: textOf(row, 'db'),
    table: textOf(row, 'tab'),
    name: textOf(row, 'name'),
    index: Number(textOf(row, 'name').split('_').at(-2)),
    change: textOf(row, 'event'),
  }));
}

/**
 * Blocks all writes to these tables with an error message. They can still be read and dropped. It can be repeated, also
 * with more tables: those that are closed are not touched, so they are never open in between.
 * @param mark identifies the reason, in lower case
 * @returns the client that blocks this; null if the tables are closed
 */
export async function closeForWriting(
  session: SqlSession,
  wanted: readonly ClosedTable[],
  mark: string,
): Promise<string | null> {
  const existing = await triggersOf(session, mark);
  const having = new Set(existing.map((one) => keyOf(one, one.change)));
  const openChanges = (table: TableName): readonly string[] =>
    changes.filter((change) => !having.has(keyOf(table, change)));
  const tables = wanted.filter((table) => openChanges(table).length > 0);
  if (tables.length === 0) return null;
  const firstFree = existing.reduce((free, { index }) => Math.max(free, index + 1), 0);
  await session.query(`SET SESSION lock_wait_timeout = ${String(patience)}`);
  try {
    await session.query(`LOCK TABLES ${tables.map((table) => `${quoteTable(table)} WRITE`).join(', ')}`);
  } catch (error) {
    if (error instanceof EngineSqlError && error.errno === lockTimeout) return holdersOf(session, tables);
    throw error;
  }
  try {
    await trustingDefinitions(session, async () => {
      for (const [index, table] of tables.entries()) {
        for (const change of openChanges(table)) {
          const name = `${quoteIdentifier(table.database)}.${quoteIdentifier(triggerOf(mark, firstFree + index, change))}`;
          const message = quoteText(table.message.slice(0, messageCharacters));
          await session.query(
            `CREATE TRIGGER ${name} BEFORE ${change} ON ${quoteTable(table)} FOR EACH ROW SIGNAL SQLSTATE '${sqlState}' SET MESSAGE_TEXT = ${message}`,
          );
        }
      }
    });
  } finally {
    await session.query('UNLOCK TABLES');
  }
  return null;
}

/**
 * With a binary log, the server normally lets administrators create no triggers, because these could break
 * statement-based logs.
 */
export async function trustingDefinitions(session: SqlSession, work: () => Promise<void>): Promise<void> {
  const [row] = await session.rows('SELECT @@GLOBAL.log_bin_trust_function_creators AS trusts');
  if (row !== undefined && numberOf(row, 'trusts') === 1) return work();
  await session.query('SET GLOBAL log_bin_trust_function_creators = ON');
  try {
    await work();
  } finally {
    await session.query('SET GLOBAL log_bin_trust_function_creators = OFF');
  }
}

/** Tables that `closeForWriting` has closed with this mark. */
export async function closedTables(session: SqlSession, mark: string): Promise<readonly TableName[]> {
  const rows = await session.rows(
    `SELECT DISTINCT EVENT_OBJECT_SCHEMA AS db, EVENT_OBJECT_TABLE AS name
       FROM information_schema.TRIGGERS WHERE TRIGGER_NAME REGEXP ?`,
    [`^${mark}_[0-9]+_(insert|update|delete)$`],
  );
  return rows.map((row) => ({ database: textOf(row, 'db'), table: textOf(row, 'name') }));
}

/** Can be repeated. */
export async function openForWriting(session: SqlSession, mark: string): Promise<void> {
  for (const { database, name } of await triggersOf(session, mark))
    await session.query(`DROP TRIGGER IF EXISTS ${quoteIdentifier(database)}.${quoteIdentifier(name)}`);
}

const unfinishedPrefix = 'unfinished_';
const unfinishedTable = (job: number): string =>
  quoteTable({ database: copiesDatabase, table: `${unfinishedPrefix}${String(job)}` });

/** An empty table tells a restored cluster or a promoted standby that the job had not ended. Set it before the fence. */
export async function markUnfinished(session: SqlSession, job: number): Promise<void> {
  await session.query(`CREATE DATABASE IF NOT EXISTS ${quoteIdentifier(copiesDatabase)}`);
  await session.query(`CREATE TABLE IF NOT EXISTS ${unfinishedTable(job)} (nothing int PRIMARY KEY)`);
}

export async function unmarkUnfinished(session: SqlSession, job: number): Promise<void> {
  await session.query(`DROP TABLE IF EXISTS ${unfinishedTable(job)}`);
}

export async function unfinishedFences(session: SqlSession): Promise<readonly number[]> {
  const rows = await session.rows(
    'SELECT TABLE_NAME AS name FROM information_schema.TABLES WHERE TABLE_SCHEMA = ? AND TABLE_NAME REGEXP ?',
    [copiesDatabase, `^${unfinishedPrefix}[0-9]+$`],
  );
  return rows.map((row) => Number(textOf(row, 'name').slice(unfinishedPrefix.length)));
}

async function holdersOf(session: SqlSession, tables: readonly TableName[]): Promise<string> {
  const rows = await session.query(
    `SELECT h.OBJECT_SCHEMA AS db, h.OBJECT_NAME AS name, COALESCE(t.PROCESSLIST_ID, 0) AS connection,
            COALESCE(t.PROCESSLIST_HOST, '') AS host, COALESCE(t.PROCESSLIST_TIME, 0) AS seconds
       FROM performance_schema.metadata_locks AS h
       LEFT JOIN performance_schema.threads AS t ON t.THREAD_ID = h.OWNER_THREAD_ID
      WHERE h.OBJECT_TYPE = 'TABLE' AND h.LOCK_STATUS = 'GRANTED'`,
  );
  const found = rows.filter((row) =>
    tables.some(({ database, table }) => database === textOf(row, 'db') && table === textOf(row, 'name')),
  );
  const texts = found.map((row) => {
    const connection = textOf(row, 'connection');
    const who =
      connection === '0' ? 'a prepared transaction' : `connection ${connection} from ${textOf(row, 'host')}`;
    return `${who} has used ${textOf(row, 'db')}.${textOf(row, 'name')} for ${textOf(row, 'seconds')} s`;
  });
  return texts.length === 0 ? 'a transaction that has ended meanwhile' : [...new Set(texts)].join('; ');
}
