import { join } from 'node:path';
import { ChangedKeys, type FollowedTable } from '../../core/changed-keys.ts';
import { LogEvents } from '../../../core/binary-log/log-events.ts';
import { KlusterError } from '../../../core/errors/kluster-error.ts';
import type { GtidSet } from '../../../core/gtid-set.ts';
import type { HostPort } from '../../../core/model.ts';
import type { EngineInstallation } from '../../../engines/installation/engine-installation.ts';
import type { EngineUser } from '../../../system/engine-user.ts';
import { makeOwnDirectory, removeTree } from '../../../system/file-tree.ts';
import { binaryLogs, executedBefore } from '../../../engines/mysql/replication/binary-logs.ts';
import { withMysql } from '../../../engines/mysql/session/connection.ts';
import { readPart, withPlainFile } from '../../../system/plain-file.ts';
import { runProgram } from '../../../system/run-program.ts';

export interface LogReading {
  readonly installation: EngineInstallation;
  readonly user: EngineUser;
  /** Empty directory for one log at a time. */
  readonly directory: string;
  readonly account: { readonly user: string; readonly password: string };
}

const readAtOnce = 1024 * 1024;
const deadlineMs = 3_600_000;

/** Passes all logged transactions to `changes`, except those in `known`. */
export async function readSourceLog(
  { installation, user, directory, account }: LogReading,
  {
    at,
    known,
    tables,
  }: { readonly at: HostPort; readonly known: GtidSet; readonly tables: readonly FollowedTable[] },
  signal: AbortSignal,
): Promise<ChangedKeys> {
  const changes = new ChangedKeys(tables);
  const logs = await logsToRead({ at, account, known }, signal);
  for (const log of logs) {
    await removeTree(directory);
    await makeOwnDirectory(directory, user);
    try {
      // mysqlbinlog ends at the end of the log, unlike a replica.
      const { file, args } = installation.command('mysqlbinlog', [
        '--no-defaults',
        '--read-from-remote-source=BINLOG-DUMP-GTIDS',
        '--raw',
        `--host=${at.hostaddr}`,
        `--port=${String(at.port)}`,
        `--user=${account.user}`,
        ...(known.isEmpty ? [] : [`--exclude-gtids=${known.toString()}`]),
        `--result-file=${directory}/`,
        log,
      ]);
      const env = { MYSQL_PWD: account.password };
      await runProgram('mysqlbinlog', { file, args, env, user, cwd: directory, signal, deadlineMs });
      await readEvents(join(directory, log), changes);
    } finally {
      await removeTree(directory);
    }
  }
  changes.end();
  return changes;
}

/**
 * The logs that may have unknown transactions, oldest first.
 * @throws KlusterError binary_log_unreadable
 */
async function logsToRead(
  { at, account, known }: Pick<LogReading, 'account'> & { readonly at: HostPort; readonly known: GtidSet },
  signal: AbortSignal,
): Promise<readonly string[]> {
  return withMysql({ ...at, ...account }, signal, async (session) => {
    const needed: string[] = [];
    for (const { name } of (await binaryLogs(session)).toReversed()) {
      needed.unshift(name);
      const before = await executedBefore(session, name);
      if (before !== null && known.contains(before)) return needed;
    }
    throw new KlusterError(
      'binary_log_unreadable',
      `${at.hostaddr}:${String(at.port)} has deleted binary logs whose changes were not copied yet`,
    );
  });
}

async function readEvents(path: string, changes: ChangedKeys): Promise<void> {
  const events = new LogEvents();
  const found = await withPlainFile(path, async (file) => {
    for (let offset = 0; ;) {
      const bytes = await readPart(file, offset, readAtOnce);
      if (bytes.length === 0) return true;
      for (const event of events.push(bytes)) changes.read(event);
      offset += bytes.length;
    }
  });
  if (found !== true || !events.isComplete)
    throw new KlusterError('binary_log_unreadable', `${path} was not read to its end`);
}
