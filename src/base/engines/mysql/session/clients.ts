import { sleep } from '../../../core/timing.ts';
import { EngineSqlError } from '../../sql-error.ts';
import { numberOf, textOf, textOrNull, type SqlRow, type SqlSession } from '../../sql.ts';

/** Threads of the server, and those that send binary logs to replicas. */
const serverThreads: ReadonlySet<string> = new Set(['Daemon', 'Connect', 'Binlog Dump', 'Binlog Dump GTID']);
/** Such a transaction is committed already; the statement ends when a replica acknowledges it. */
const waitsForAcknowledgement = 'Waiting for semi-sync ACK from replica';

export interface ClientChoice {
  /** Sessions of these users are not disconnected. */
  readonly spare: readonly string[];
  /** Disconnect only sessions that execute a statement, but not those that wait for an acknowledgement. */
  readonly onlyBusy: boolean;
}

/**
 * Disconnects clients; their open transactions are rolled back. Uses SHOW PROCESSLIST, because
 * performance_schema of a small node does not have all sessions.
 */
export async function disconnectClients(session: SqlSession, choice: ClientChoice): Promise<number> {
  return (await disconnectChosen(session, choice)).length;
}

/** In ms; after this time a killed session without a statement only rolls back. */
const rollingBackMs = 200;
const endingPollMs = 5;

interface Ending extends Pick<ClientChoice, 'spare'> {
  /** Sessions that are ended although their users are spared. */
  readonly further?: readonly number[];
  /** The longest wait. */
  readonly waitMs?: number;
}

/**
 * Like `disconnectClients`, and waits until none of them can commit any more. KILL does not wait for that.
 * @returns the statements of those that still run after `waitMs`
 */
export async function endClients(
  session: SqlSession,
  { spare, further = [], waitMs = Infinity }: Ending,
  signal: AbortSignal,
): Promise<readonly string[]> {
  for (const id of further) await disconnect(session, id);
  const killed = new Set([...further, ...(await disconnectChosen(session, { spare, onlyBusy: false }))]);
  const since = performance.now();
  const mayCommit = (row: SqlRow): boolean =>
    killed.has(numberOf(row, 'Id')) &&
    (performance.now() - since < rollingBackMs || textOrNull(row, 'Info') !== null);
  for (; killed.size > 0; await sleep(endingPollMs, signal)) {
    const left = (await session.query('SHOW PROCESSLIST')).filter(mayCommit);
    if (left.length === 0 || performance.now() - since >= waitMs)
      return left.flatMap((row) => textOrNull(row, 'Info') ?? []);
  }
  return [];
}

async function disconnectChosen(
  session: SqlSession,
  { spare, onlyBusy }: ClientChoice,
): Promise<readonly number[]> {
  const rows = await session.query('SHOW PROCESSLIST');
  const spared = new Set(['system user', 'event_scheduler', ...spare]);
  const chosen = rows.filter(
    (row) =>
      !spared.has(textOf(row, 'User')) &&
      !serverThreads.has(textOf(row, 'Command')) &&
      (!onlyBusy || isBusy(row)),
  );
  for (const row of chosen) await disconnect(session, numberOf(row, 'Id'));
  return chosen.map((row) => numberOf(row, 'Id'));
}

function isBusy(row: SqlRow): boolean {
  const state = textOrNull(row, 'State') ?? '';
  return textOf(row, 'Command') !== 'Sleep' && state !== waitsForAcknowledgement;
}

/** Disconnects the sessions of these users that are older than this one, also those that read binary logs. */
export async function disconnectOlder(session: SqlSession, users: readonly string[]): Promise<void> {
  const [own] = await session.query('SELECT CONNECTION_ID() AS id');
  const youngest = own === undefined ? 0 : numberOf(own, 'id');
  for (const row of await session.query('SHOW PROCESSLIST')) {
    const id = numberOf(row, 'Id');
    if (id < youngest && users.includes(textOf(row, 'User'))) await disconnect(session, id);
  }
}

/**
 * Disconnects the sessions of a compute node, which show it by a user lock (`kluster_session_mark` in the extension).
 * @returns false, and leaves them all, if one has begun or ended a statement within `quietSeconds`, or is committing
 */
export async function disconnectComputeNode(
  session: SqlSession,
  compId: number,
  quietSeconds = 0,
): Promise<boolean> {
  const all = await session.query('SHOW PROCESSLIST');
  const marked = await session.rows(
    `SELECT id FROM JSON_TABLE(?, '$[*]' COLUMNS (id bigint PATH '$')) AS listed WHERE IS_USED_LOCK(CONCAT(?, id)) = id`,
    [JSON.stringify(all.map((row) => numberOf(row, 'Id'))), `kluster node ${String(compId)} session `],
  );
  const ids = new Set(marked.map((row) => numberOf(row, 'id')));
  const own = all.filter((row) => ids.has(numberOf(row, 'Id')));
  if (
    own.some(
      (row) => numberOf(row, 'Time') < quietSeconds || textOrNull(row, 'State') === waitsForAcknowledgement,
    )
  )
    return false;
  for (const row of own) await disconnect(session, numberOf(row, 'Id'));
  return true;
}

/** Ends the threads that send binary logs to these IP addresses. @returns their number */
export async function disconnectReaders(session: SqlSession, addresses: readonly string[]): Promise<number> {
  const readers = (await session.query('SHOW PROCESSLIST')).filter(
    (row) =>
      textOf(row, 'Command').startsWith('Binlog Dump') &&
      addresses.includes(textOf(row, 'Host').replace(/:\d+$/, '')),
  );
  for (const row of readers) await disconnect(session, numberOf(row, 'Id'));
  return readers.length;
}

export const disconnect = (session: SqlSession, id: number): Promise<void> => kill(session, 'CONNECTION', id);

/** Ends only the statement of a session. */
export const interrupt = (session: SqlSession, id: number): Promise<void> => kill(session, 'QUERY', id);

/** KILL accepts no parameters. ER_NO_SUCH_THREAD: the session has ended already. */
async function kill(session: SqlSession, what: 'CONNECTION' | 'QUERY', id: number): Promise<void> {
  try {
    await session.query(`KILL ${what} ${String(Math.trunc(id))}`);
  } catch (error) {
    if (!(error instanceof EngineSqlError) || error.errno !== 1094) throw error;
  }
}
