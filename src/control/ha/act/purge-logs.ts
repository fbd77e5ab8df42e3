import { type LogServer, LogStream } from '../../../base/changes/log-stream.ts';
import { GtidSet } from '../../../base/core/gtid-set.ts';
import {
  type BinaryLog,
  binaryLogs,
  executedBefore,
  purgeBefore,
} from '../../../base/engines/mysql/replication/binary-logs.ts';
import { type SqlSession, numberOf, textOf } from '../../../base/engines/sql.ts';

/** Something that still needs binary logs. */
export interface ReaderOfLogs {
  /** For alarms, such as `the archive`. */
  readonly name: string;
  /** The transactions that it has, or the time up to which it has all of them, in ms since 1970. */
  readonly has: GtidSet | number;
}

/** In ms; the clocks of two machines may differ by this. */
const clockMs = 60_000;

/** Only the doubt about the clocks makes it hold logs, and only those of a minute. */
export const isUpToDate = ({ has }: ReaderOfLogs): boolean =>
  typeof has === 'number' && has > Date.now() - clockMs / 2;

export interface LogSettings {
  readonly executed: GtidSet;
  /** The beginning of the paths of the logs. */
  readonly base: string;
  /** In ms; Infinity: logs never expire. */
  readonly expiryMs: number;
  /** In ms since 1970, by the server's clock. */
  readonly now: number;
}

/** Also turns off the expiry of a server that an earlier version has started, because MySQL does not ask who needs a log. */
export async function takeOverExpiry(session: SqlSession): Promise<LogSettings> {
  const [row = {}] = await session.query(
    `SELECT @@GLOBAL.gtid_executed AS executed, @@log_bin_basename AS base, UNIX_TIMESTAMP() AS now,
            @@binlog_expire_logs_auto_purge AS purges,
            IF(EXISTS (SELECT 1 FROM performance_schema.persisted_variables
                        WHERE VARIABLE_NAME = 'binlog_expire_logs_auto_purge' AND VARIABLE_VALUE = 'OFF'),
               0, @@binlog_expire_logs_seconds) AS seconds`,
  );
  if (numberOf(row, 'purges') === 1) {
    // A persisted ON would purge at the next start.
    if (numberOf(row, 'seconds') > 0)
      await session.query('RESET PERSIST IF EXISTS binlog_expire_logs_auto_purge');
    await session.query('SET GLOBAL binlog_expire_logs_auto_purge = OFF');
  }
  return {
    executed: GtidSet.parse(textOf(row, 'executed')),
    base: textOf(row, 'base'),
    expiryMs: numberOf(row, 'seconds') * 1000 || Infinity,
    now: numberOf(row, 'now') * 1000,
  };
}

export interface PurgeOrder extends LogSettings {
  /** So much is deleted even if it has not expired. */
  readonly bytes: number;
  readonly readers: readonly ReaderOfLogs[];
  /** These hold nothing back, but `warn` gets their names before they lose a log. */
  readonly givenUp: readonly ReaderOfLogs[];
  readonly warn: (names: readonly string[]) => Promise<void>;
}

export interface Purged {
  readonly freedBytes: number;
  /** The logs that should be deleted, but are needed. `ageMs`: since the end of the first one. */
  readonly held: { readonly by: readonly string[]; readonly bytes: number; readonly ageMs: number } | null;
}

/** Deletes the oldest logs, up to the slowest reader. */
export async function purgeLogs(server: LogServer, order: PurgeOrder): Promise<Purged> {
  const { session } = server;
  const logs = await binaryLogs(session);
  const bytesOf = (some: readonly BinaryLog[]): number => some.reduce((sum, { bytes }) => sum + bytes, 0);
  const losers = new Set<string>();
  let held: Purged['held'] = null;
  let count = 0;
  // The beginning of a log describes the end of the one before it.
  for (const { name } of logs.slice(1)) {
    const endedAt = await createdAt(server, name, order.executed);
    const ageMs = order.now - endedAt;
    if (bytesOf(logs.slice(0, count)) >= order.bytes && ageMs < order.expiryMs) break;
    const logged = await executedBefore(session, name);
    if (logged === null) break;
    const needing = (readers: readonly ReaderOfLogs[]): readonly string[] =>
      readers
        .filter(({ has }) => (typeof has === 'number' ? has < endedAt + clockMs : !has.contains(logged)))
        .map((one) => one.name);
    const by = needing(order.readers);
    if (by.length > 0) {
      held = { by, bytes: bytesOf(logs.slice(count)), ageMs };
      break;
    }
    for (const loser of needing(order.givenUp)) losers.add(loser);
    count += 1;
  }
  const first = logs[count];
  if (count === 0 || first === undefined) return { freedBytes: 0, held };
  if (losers.size > 0) await order.warn([...losers]);
  await purgeBefore(session, first.name);
  const left = new Set((await binaryLogs(session)).map(({ name }) => name));
  return { freedBytes: bytesOf(logs.filter(({ name }) => !left.has(name))), held };
}

/** In ms since 1970. No statement shows it. */
async function createdAt(server: LogServer, file: string, executed: GtidSet): Promise<number> {
  const stream = await LogStream.open(server, executed, { file, createdAt: 0, offset: 4 });
  return stream.use(() => Promise.resolve((stream.firstCreatedAt ?? Infinity) * 1000));
}
