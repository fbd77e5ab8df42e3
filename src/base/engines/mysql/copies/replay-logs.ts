import { dirname, join } from 'node:path';
import { closingLog, formatBytes } from '../../../core/binary-log/closing-log.ts';
import { KlusterError } from '../../../core/errors/kluster-error.ts';
import { GtidSet } from '../../../core/gtid-set.ts';
import { sleep } from '../../../core/timing.ts';
import { withoutAppliedValues } from '../../quoted-values.ts';
import { inDirectory } from '../../../system/held-directory.ts';
import { readPart, withPlainFile } from '../../../system/plain-file.ts';
import { replaceFile } from '../../../system/replace-file.ts';
import { textOf, type SqlRow, type SqlSession } from '../../sql.ts';
import { dropForeignChannels } from '../replication/channel.ts';
import { quoteOption } from '../session/quote.ts';
import { trackApplier } from '../replication/applier-progress.ts';

export interface LogsToReplay {
  /**
   * The directory and the files belong to the user of the server, which deletes each file after it has been
   * applied.
   */
  readonly directory: string;
  /** Binary logs in their order. Their names must differ from those of the server's relay logs. */
  readonly files: readonly string[];
  /** The transactions in the files. */
  readonly gtids: GtidSet;
}

const workers = 8;
const pollMs = 100;
/** In ms; the end is reached when the server has nothing left to read or apply for this time. */
const idleMs = 10_000;
const idleState = 'Replica has read all relay log; waiting for more updates';

/**
 * Applies binary logs on a server without other clients. They are used as relay logs of a source that does
 * not exist, so the server applies them in parallel and skips transactions that it has (MySQL manual, "CHANGE
 * REPLICATION SOURCE TO", RELAY_LOG_FILE). Afterwards the channel is removed.
 * @throws KlusterError log_replay_failed with the applier's reason
 */
export async function replayLogs(
  session: SqlSession,
  { directory, files, gtids }: LogsToReplay,
  signal: AbortSignal,
): Promise<void> {
  const [first] = files;
  if (first === undefined) return;
  // Leftovers of an interrupted attempt.
  await dropForeignChannels(session);
  const [row] = await session.rows('SELECT @@GLOBAL.relay_log_index AS path');
  if (row === undefined) throw new TypeError('the server has no index of relay logs');
  const index = textOf(row, 'path');
  const owner = await inDirectory(dirname(index), ({ handle }) => handle.stat());
  const paths = await withClosingLogs({ directory, files }, owner);
  await replaceFile(index, paths.map((path) => `${path}\n`).join(''), owner);
  await session.query(`SET GLOBAL replica_parallel_workers = ${String(workers)}`);
  await session.query(
    `CHANGE REPLICATION SOURCE TO SOURCE_HOST = 'archive',
       RELAY_LOG_FILE = ${quoteOption(join(directory, first))}, RELAY_LOG_POS = 4`,
  );
  await session.query('START REPLICA SQL_THREAD');
  try {
    await untilExecuted(session, gtids, signal);
  } catch (error) {
    // Errors are ignored, because the original error is more useful.
    await dropForeignChannels(session).catch(() => undefined);
    throw error;
  }
  await dropForeignChannels(session);
}

/**
 * The paths of the files, each followed by a log in which a source announces its next file. The server needs this twice:
 * - Each log numbers its transactions anew, and they name those that they depend on by these numbers. Without the announcement,
 *   the server takes low numbers for executed ones, and starts a transaction before the one that it depends on.
 * - When it opens relay logs, it deletes the last ones until it finds one with a boundary of transactions. It does not count
 *   XA COMMIT … ONE PHASE and XA PREPARE (`Log_sanitizer` in MySQL's sources), and a log of a shard may have nothing else.
 */
async function withClosingLogs(
  { directory, files }: Pick<LogsToReplay, 'directory' | 'files'>,
  owner: { readonly uid: number; readonly gid: number },
): Promise<readonly string[]> {
  const paths: string[] = [];
  for (const file of files) {
    const [path, closing] = [join(directory, file), join(directory, `closing-${file}`)];
    const start = await withPlainFile(path, (opened) => readPart(opened, 0, formatBytes));
    if (start === null) throw failure(`${file} is missing in ${directory}`);
    await replaceFile(closing, closingLog(start), owner);
    paths.push(path, closing);
  }
  return paths;
}

async function untilExecuted(session: SqlSession, gtids: GtidSet, signal: AbortSignal): Promise<void> {
  let busyAt = performance.now();
  let missing = gtids;
  const track = trackApplier(signal, gtids);
  while (performance.now() - busyAt < idleMs) {
    const [status] = await session.query('SHOW REPLICA STATUS');
    if (status === undefined) throw failure('the server has lost its channel');
    missing = gtids.subtract(GtidSet.parse(textOf(status, 'Executed_Gtid_Set')));
    if (missing.isEmpty) return;
    if (textOf(status, 'Replica_SQL_Running') !== 'Yes') throw failure(await reasonOf(session, status));
    if (textOf(status, 'Replica_SQL_Running_State') !== idleState || (await isApplying(session)))
      busyAt = performance.now();
    await track(session);
    await sleep(pollMs, signal);
  }
  throw failure(
    `the server has executed all logs, but lacks some of their transactions: ${missing.toString()}`,
  );
}

/** The coordinator is idle as soon as it has passed the last transaction to a worker, which may need hours for it. */
async function isApplying(session: SqlSession): Promise<boolean> {
  const workers = await session.rows(
    `SELECT 1 FROM performance_schema.replication_applier_status_by_worker WHERE APPLYING_TRANSACTION <> ''`,
  );
  return workers.length > 0;
}

/** The error of a worker. The status of the coordinator may only say that a worker has failed. */
async function reasonOf(session: SqlSession, status: SqlRow): Promise<string> {
  const [worker] = await session.rows(
    `SELECT LAST_ERROR_MESSAGE AS message FROM performance_schema.replication_applier_status_by_worker
      WHERE LAST_ERROR_NUMBER <> 0 ORDER BY LAST_ERROR_TIMESTAMP LIMIT 1`,
  );
  return worker === undefined ? textOf(status, 'Last_SQL_Error') : textOf(worker, 'message');
}

function failure(why: string): KlusterError {
  const { message, userValues } = withoutAppliedValues(why);
  return new KlusterError('log_replay_failed', `stored binary logs cannot be executed: ${message}`, {
    userValues,
  });
}
