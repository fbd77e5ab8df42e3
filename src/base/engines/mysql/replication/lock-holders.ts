import { numberOf, textOf, textOrNull, type SqlRow, type SqlSession } from '../../sql.ts';
import { disconnect } from '../session/clients.ts';

/** A client that holds locks which others wait for. */
export interface LockHolder {
  readonly connection: number;
  readonly user: string;
  /** Client and locks, for messages. */
  readonly text: string;
}

/**
 * For each lock request, the granted lock types that conflict with it, as named in metadata_locks. There are
 * locks of tables, routines and the like, and locks of the scopes above them, where writing statements hold
 * INTENTION_EXCLUSIVE.
 */
const waitsFor: Readonly<Record<string, readonly string[]>> = {
  SHARED: ['EXCLUSIVE'],
  SHARED_HIGH_PRIO: ['EXCLUSIVE'],
  SHARED_READ: ['SHARED_NO_READ_WRITE', 'EXCLUSIVE'],
  SHARED_WRITE: ['SHARED_READ_ONLY', 'SHARED_NO_WRITE', 'SHARED_NO_READ_WRITE', 'EXCLUSIVE'],
  SHARED_UPGRADABLE: ['SHARED_UPGRADABLE', 'SHARED_NO_WRITE', 'SHARED_NO_READ_WRITE', 'EXCLUSIVE'],
  SHARED_NO_WRITE: [
    'SHARED_WRITE',
    'SHARED_WRITE_LOW_PRIO',
    'SHARED_UPGRADABLE',
    'SHARED_NO_WRITE',
    'SHARED_NO_READ_WRITE',
    'EXCLUSIVE',
  ],
};
const scopes: ReadonlySet<string> = new Set(['GLOBAL', 'COMMIT', 'BACKUP LOCK', 'SCHEMA', 'TABLESPACE']);

/**
 * Whether a lock request has to wait until this lock is released. An exclusive request conflicts with every
 * lock.
 */
export function mustWait(type: string, wanted: string, held: string): boolean {
  if (wanted === 'EXCLUSIVE') return true;
  if (scopes.has(type)) return wanted !== held;
  return waitsFor[wanted]?.includes(held) ?? false;
}

/**
 * Only threads of clients. Threads of replication, clone and the server have other names. A prepared
 * transaction has no thread after its client has disconnected; disconnecting a client would not release the
 * locks of a transaction that it has prepared.
 */
const clients = (owner: string): string => `
  JOIN performance_schema.threads c ON c.THREAD_ID = ${owner} AND c.NAME = 'thread/sql/one_connection'
       AND c.PROCESSLIST_ID <> CONNECTION_ID()
  LEFT JOIN performance_schema.events_transactions_current x ON x.THREAD_ID = c.THREAD_ID AND x.STATE = 'ACTIVE'`;
const notPrepared = "COALESCE(x.XA_STATE, '') <> 'PREPARED'";
const holder = `c.PROCESSLIST_ID AS connection, COALESCE(c.PROCESSLIST_USER, '') AS user,
  COALESCE(c.PROCESSLIST_HOST, '') AS host, COALESCE(c.PROCESSLIST_TIME, 0) AS seconds`;
const object = `h.OBJECT_TYPE AS type, CONCAT_WS('.', h.OBJECT_SCHEMA, h.OBJECT_NAME) AS name, h.LOCK_TYPE AS held`;
const appliers = "('thread/sql/replica_worker', 'thread/sql/replica_sql')";

/**
 * Clients that block the applier of replicated transactions.
 * @param connection the id of a session that applies them in its place
 */
export async function applierBlockers(
  session: SqlSession,
  connection?: number,
): Promise<readonly LockHolder[]> {
  const isApplier =
    connection === undefined ? `a.NAME IN ${appliers}` : `a.PROCESSLIST_ID = ${String(connection)}`;
  const definitions = await session.query(
    `SELECT ${holder}, ${object}, w.LOCK_TYPE AS wanted
       FROM performance_schema.metadata_locks w
       JOIN performance_schema.threads a ON a.THREAD_ID = w.OWNER_THREAD_ID AND ${isApplier}
       JOIN performance_schema.metadata_locks h ON h.OBJECT_TYPE = w.OBJECT_TYPE AND h.LOCK_STATUS = 'GRANTED'
            AND h.OBJECT_SCHEMA <=> w.OBJECT_SCHEMA AND h.OBJECT_NAME <=> w.OBJECT_NAME
       ${clients('h.OWNER_THREAD_ID')}
      WHERE w.LOCK_STATUS = 'PENDING' AND ${notPrepared}`,
  );
  const rows = await session.query(
    `SELECT ${holder}, 'ROW' AS type, CONCAT_WS('.', h.OBJECT_SCHEMA, h.OBJECT_NAME) AS name, h.LOCK_MODE AS held
       FROM performance_schema.data_lock_waits w
       JOIN performance_schema.threads a ON a.THREAD_ID = w.REQUESTING_THREAD_ID AND ${isApplier}
       JOIN performance_schema.data_locks h ON h.ENGINE = w.ENGINE AND h.ENGINE_LOCK_ID = w.BLOCKING_ENGINE_LOCK_ID
       ${clients('w.BLOCKING_THREAD_ID')}
      WHERE ${notPrepared}`,
  );
  return holders([
    ...definitions.filter((row) => mustWait(textOf(row, 'type'), textOf(row, 'wanted'), textOf(row, 'held'))),
    ...rows,
  ]);
}

/** Clients of a server that is still read-only, whose read locks would block future writes. */
export async function writeBlockers(session: SqlSession): Promise<readonly LockHolder[]> {
  const rows = await session.query(
    `SELECT ${holder}, ${object} FROM performance_schema.metadata_locks h
       ${clients('h.OWNER_THREAD_ID')}
      WHERE h.LOCK_STATUS = 'GRANTED' AND ${notPrepared}
        AND (h.OBJECT_TYPE IN ('GLOBAL', 'COMMIT') AND h.LOCK_TYPE = 'SHARED'
             OR h.OBJECT_TYPE = 'TABLE' AND h.LOCK_TYPE IN ('SHARED_READ_ONLY', 'SHARED_NO_WRITE', 'SHARED_NO_READ_WRITE'))`,
  );
  return holders(rows);
}

/** Disconnects these clients, which releases their locks. */
export async function disconnectHolders(session: SqlSession, found: readonly LockHolder[]): Promise<void> {
  for (const { connection } of found) await disconnect(session, connection);
}

function holders(rows: readonly SqlRow[]): readonly LockHolder[] {
  const found = new Map<number, LockHolder>();
  for (const row of rows) {
    const connection = numberOf(row, 'connection');
    if (!found.has(connection))
      found.set(connection, { connection, user: textOf(row, 'user'), text: describe(row, connection) });
  }
  return [...found.values()];
}

function describe(row: SqlRow, connection: number): string {
  const of = textOrNull(row, 'name') ?? '';
  const lock = `${textOf(row, 'type')}${of === '' ? '' : ` ${of}`} ${textOf(row, 'held')}`;
  const since = `for ${String(numberOf(row, 'seconds'))} s`;
  return `${textOf(row, 'user')}@${textOf(row, 'host')} (connection ${String(connection)}, lock ${lock}, ${since})`;
}
