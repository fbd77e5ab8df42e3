import type { Connection } from 'mysql2/promise';
import { localAccount } from './accounts.ts';
import { disconnectClients } from './clients.ts';
import { withLocalMysql, type SocketLogin } from './local-session.ts';
import { persistedValue } from './persisted-variables.ts';
import { serverErrorNumber } from './session.ts';

/** Time for running commits to end before the shutdown; the server uses whole seconds. */
const lastCommitsSeconds = 2;
/** ER_LOCK_WAIT_TIMEOUT. */
const lockWaitTimeout = 1205;

/**
 * Prepares an orderly shutdown. A mysqld that shuts down stops waiting for acknowledgements and reports
 * success for the waiting commits (`SemiSyncMaster::commitTrx`), although no replica may have them. So all
 * commits must end first, and no new one may start. Returns false if some are left: the server must then be
 * killed, so that it reports nothing.
 */
export async function closeBeforeEnd(session: Connection): Promise<boolean> {
  await session.query(`SET SESSION lock_wait_timeout = ${String(lastCommitsSeconds)}`);
  try {
    await session.query('SET GLOBAL super_read_only = ON');
    return true;
  } catch (error) {
    if (serverErrorNumber(error) !== lockWaitTimeout) throw error;
  }
  const [rows] = await session.query("SHOW GLOBAL VARIABLES LIKE 'rpl_semi_sync_source_enabled'");
  return !JSON.stringify(rows).includes('"ON"');
}

/**
 * Call it after `closeBeforeEnd` if commits wait for acknowledgements. A read-only server still prepares and commits the XA
 * branches that its clients have begun, and the shutdown would report their success too.
 * @param management the agent's own account does not see the sessions of others
 */
export async function disconnectBeforeEnd(management: SocketLogin, signal: AbortSignal): Promise<void> {
  const spare = [localAccount.user, management.user];
  await withLocalMysql(management, signal, (session) =>
    disconnectClients(session, { spare, onlyBusy: false }),
  );
}

/** Whether the commits of a server do not wait for acknowledgements. The server is not asked. */
export async function awaitsNothing(dataDirectory: string): Promise<boolean> {
  return (await persistedValue(dataDirectory, 'rpl_semi_sync_source_enabled')) !== 'ON';
}
