import { GtidSet } from '../../../core/gtid-set.ts';
import { numberOf, textOf, type SqlSession } from '../../sql.ts';
import { quoteOption } from '../session/quote.ts';

export interface BinaryLog {
  readonly name: string;
  readonly bytes: number;
}

/** The binary logs of a server, oldest first. The last one is still being written. */
export async function binaryLogs(session: SqlSession): Promise<readonly BinaryLog[]> {
  const rows = await session.query('SHOW BINARY LOGS');
  return rows.map((row) => ({ name: textOf(row, 'Log_name'), bytes: numberOf(row, 'File_size') }));
}

/**
 * The GTIDs executed before a log was started, i.e. those in all older logs. Null if the log does not contain
 * them.
 */
export async function executedBefore(session: SqlSession, log: string): Promise<GtidSet | null> {
  // The first event describes the format; the second one has the GTIDs.
  const events = await session.query(`SHOW BINLOG EVENTS IN ${quoteOption(log)} LIMIT 2`);
  const previous = events.find((event) => textOf(event, 'Event_type') === 'Previous_gtids');
  return previous === undefined ? null : GtidSet.parse(textOf(previous, 'Info'));
}

/** In ms; to delete a large file can take seconds. */
const purgeMs = 120_000;

/** Deletes the binary logs before this one, except those that a replica is reading. */
export async function purgeBefore(session: SqlSession, log: string): Promise<void> {
  await session.query(`PURGE BINARY LOGS TO ${quoteOption(log)}`, { timeoutMs: purgeMs });
}
