import type { Connection } from 'mysql2/promise';
import { persistedValue } from './variables/persisted-variables.ts';
import { serverErrorNumber } from './session/session.ts';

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
  const isReadOnly = await becomesReadOnly(session);
  const [rows] = await session.query("SHOW GLOBAL VARIABLES LIKE 'rpl_semi_sync_source_enabled'");
  if (!JSON.stringify(rows).includes('"ON"')) return true;
  if (!isReadOnly) return false;
  // A read-only server still prepares and commits the XA branches that its clients have begun. This disconnects all
  // accounts without CONNECTION_ADMIN, so the manager and the replicas stay connected.
  await session.query('SET GLOBAL offline_mode = ON');
  return true;
}

/** False if running commits do not end in time. */
async function becomesReadOnly(session: Connection): Promise<boolean> {
  await session.query(`SET SESSION lock_wait_timeout = ${String(lastCommitsSeconds)}`);
  try {
    await session.query('SET GLOBAL super_read_only = ON');
    return true;
  } catch (error) {
    if (serverErrorNumber(error) !== lockWaitTimeout) throw error;
    return false;
  }
}

/** For a server that cannot be asked: whether its commits do not wait for acknowledgements. */
export async function awaitsNothing(dataDirectory: string): Promise<boolean> {
  return (await persistedValue(dataDirectory, 'rpl_semi_sync_source_enabled')) !== 'ON';
}
