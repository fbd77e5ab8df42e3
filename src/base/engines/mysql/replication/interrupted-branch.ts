/**
 * If the connection to the source ends within a transaction, the relay log has its beginning. The next connection begins a
 * new relay log with the whole transaction. The applier undoes the beginning with ROLLBACK, which an XA branch refuses. So
 * it stops there, and again after every start (MySQL 9.7).
 */
import { GtidSet } from '../../../core/gtid-set.ts';
import { EngineSqlError } from '../../sql-error.ts';
import { textOf, type SqlRow, type SqlSession } from '../../sql.ts';
import {
  readChannel,
  replicationChannel,
  startApplier,
  startChannel,
  stopChannel,
  type ChannelState,
} from './channel.ts';
import { executedGtids, waitForGtids } from './gtid.ts';
import { quoteOption } from '../session/quote.ts';

const forChannel = `FOR CHANNEL ${quoteOption(replicationChannel)}`;
/** In seconds, between checks whether the applier has stopped. */
const checkSeconds = 0.2;
/** ER_ERROR_WHEN_EXECUTING_COMMAND */
const noSuchLog = 1220;
/** Events at the start of a relay log that belong to no transaction. */
const headEvents = new Set(['Format_desc', 'Previous_gtids', 'Rotate']);
/** In events. A head has a further event for each heartbeat that came while the source searched its logs. */
const shortestHead = 4;

export function stoppedAtInterruptedBranch(channel: ChannelState | null): boolean {
  return channel?.applierRunning === false && /XAER_RMFAIL.*'ROLLBACK'/su.test(channel.applierError ?? '');
}

/**
 * Like `waitForGtids`, for a replica that leaves its source and has received these transactions. Interrupted branches are
 * skipped, which stops the receiver. Afterwards the channel must get a source again, or be removed.
 */
export async function applyReceived(session: SqlSession, gtids: string, seconds: number): Promise<boolean> {
  const deadline = performance.now() + seconds * 1000;
  while (!(await waitForGtids(session, gtids, checkSeconds))) {
    if (performance.now() >= deadline) return false;
    if (stoppedAtInterruptedBranch(await readChannel(session))) await skipInterruptedBranch(session);
  }
  return true;
}

/** The repair for a node that has acknowledged nothing: it deletes its relay logs, and receives their content again. */
export async function receiveAgain(session: SqlSession): Promise<void> {
  await stopChannel(session);
  await session.query(`RESET REPLICA ${forChannel}`);
  await startChannel(session);
}

/**
 * Lets the applier continue at the complete copy of the branch. All relay logs are kept, because they may have the only
 * copy of acknowledged commits. MySQL keeps them only if it is given a position, and accepts one only without
 * auto-positioning.
 */
async function skipInterruptedBranch(session: SqlSession): Promise<void> {
  await stopChannel(session);
  const log = await logToContinueWith(session);
  if (log !== null) {
    await session.query(
      `CHANGE REPLICATION SOURCE TO SOURCE_AUTO_POSITION = 0, RELAY_LOG_FILE = ${quoteOption(log)}, RELAY_LOG_POS = 4 ${forChannel}`,
    );
  }
  // Without such a log, the error has also stopped an earlier transaction, which is applied now.
  await startApplier(session);
}

/**
 * The newest relay log after the applier's own that begins with a transaction, and before which all complete transactions
 * are executed. So only incomplete ones are skipped.
 */
async function logToContinueWith(session: SqlSession): Promise<string | null> {
  const [status] = await session.query(`SHOW REPLICA STATUS ${forChannel}`);
  if (status === undefined) return null;
  const executed = GtidSet.parse(await executedGtids(session));
  let found: string | null = null;
  for (let log = nextLog(textOf(status, 'Relay_Log_File')); ; log = nextLog(log)) {
    const head = await headOf(session, log);
    const previous = head.find((event) => typeOf(event) === 'Previous_gtids');
    if (previous === undefined || !executed.contains(GtidSet.parse(textOf(previous, 'Info')))) return found;
    if (head.map(typeOf).find((type) => !headEvents.has(type)) === 'Gtid') found = log;
  }
}

const typeOf = (event: SqlRow): string => textOf(event, 'Event_type');

const nextLog = (name: string): string =>
  name.replace(/\d+$/u, (number) => String(Number(number) + 1).padStart(number.length, '0'));

/** The first events of a log, at least until its first transaction. Empty if there is no such log. */
async function headOf(session: SqlSession, log: string): Promise<readonly SqlRow[]> {
  try {
    for (let count = shortestHead; ; count *= 2) {
      const events = await session.query(
        `SHOW RELAYLOG EVENTS IN ${quoteOption(log)} LIMIT ${String(count)} ${forChannel}`,
      );
      if (events.length < count || events.some((event) => !headEvents.has(typeOf(event)))) return events;
    }
  } catch (error) {
    if (error instanceof EngineSqlError && error.errno === noSuchLog) return [];
    throw error;
  }
}
