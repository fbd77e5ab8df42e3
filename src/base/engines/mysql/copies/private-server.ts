import { access } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { MysqlInstanceSpec } from '../spec.ts';
import { KlusterError, errorText } from '../../../core/errors/kluster-error.ts';
import { EngineProcess } from '../../engine-process.ts';
import type { Lifetime } from '../../../system/file-tree.ts';
import type { EngineUser, MysqlInstallation } from '../../installation/installation.ts';
import { lowerPriority } from '../../../system/low-priority.ts';
import { removeFiles } from '../../../system/plain-file.ts';
import { findByArgument, sendSignal } from '../../../system/process-identity.ts';
import { ReadWatch } from '../../../system/read-watch.ts';
import { replaceFile } from '../../../system/replace-file.ts';
import { cleanEnvironment } from '../../../system/run-program.ts';
import type { SqlSession } from '../../sql.ts';
import type { MysqlLayout } from '../layout.ts';
import { withLocalMysql } from '../session/local-session.ts';
import { mysqlOptionFile, type MysqlOptions, optionLines } from '../options.ts';
import { serverErrorNumber } from '../session/session.ts';
import { reportingFileWork, whileWorking } from '../../../system/file-work.ts';
import { hasCode } from '../../../core/errors/has-code.ts';

export interface PrivateServer {
  readonly spec: MysqlInstanceSpec;
  readonly layout: MysqlLayout;
  /** Of its data. Nobody uses temporary ones after a crash of the machine, so they are not flushed to disk. */
  readonly lifetime: Lifetime;
  /** False if the data are deleted next. Then the server does not write what it has in memory. */
  readonly endsInOrder: boolean;
  /** True if nobody waits for it. Then it leaves most of a busy processor to the other servers of the machine. */
  readonly isPatient: boolean;
  readonly installation: MysqlInstallation;
  readonly user: EngineUser;
  readonly login: { readonly user: string; readonly password: string };
  /** Executed with all privileges before clients can log in. */
  readonly statements: readonly string[];
  /** In ms; a start that reads nothing for this time hangs. Default: ten minutes. */
  readonly stalledMs?: number;
}

/**
 * ER_TABLESPACE_MISSING, ER_TABLESPACE_DISCARDED: archived logs do not contain the files of tables that were
 * being moved from another shard. Applications did not use these tables yet, and a newer image has the files.
 */
const tablesWithoutFiles = '1812,1814';

/** No durability: after a crash of this temporary server everything is deleted and repeated. */
const privateOptions: MysqlOptions = {
  replica_skip_errors: tablesWithoutFiles,
  // An applier skips events with its own server id, i.e. the id of the copied server.
  server_id: '4294967295',
  skip_networking: 'ON',
  sync_binlog: '0',
  innodb_flush_log_at_trx_commit: '0',
  innodb_doublewrite: 'OFF',
  auto_generate_certs: 'OFF',
  // Generating a key takes up to a second. The second option belongs to a deprecated plugin.
  caching_sha2_password_auto_generate_rsa_keys: 'OFF',
  loose_sha256_password_auto_generate_rsa_keys: 'OFF',
};

const temporaryOptions: MysqlOptions = {
  // A start then takes two thirds of the time on a busy disk. The manual allows this value only for tests.
  innodb_flush_method: 'nosync',
  // The kernel reads and writes cached files synchronously anyway, and a shutdown would wait half a second for it.
  innodb_use_native_aio: 'OFF',
  // It logs all that it replays, and nobody reads this.
  binlog_expire_logs_auto_purge: 'ON',
  binlog_expire_logs_seconds: '1',
};

const pollMs = 50;
const removalPollMs = 1000;
/** A recovery may take hours, but it reads its log and pages all the time. */
const defaultStalledMs = 600_000;
/** In ms without progress; an orderly shutdown writes the whole buffer pool. */
const endMs = 600_000;

/**
 * Runs a server that only this process can reach, over its socket, while `work` runs, then ends it. A server left by
 * an earlier call is ended first.
 * @throws KlusterError instance_start_failed with the end of its log
 */
export async function withPrivateServer<T>(
  server: PrivateServer,
  signal: AbortSignal,
  work: (session: SqlSession) => Promise<T>,
): Promise<T> {
  const { layout, endsInOrder, installation, user, login } = server;
  const files = privateFiles(layout);
  const mark = `--defaults-file=${files.options}`;
  await endLeftOver(mark, user);
  await writeFiles(server, files);
  const { file, args } = installation.command('mysqld', [mark]);
  const command = { file, args, env: { ...cleanEnvironment } };
  const process = await EngineProcess.launch({ command, user, cwd: layout.data, logFile: layout.errorLog });
  // Its node may be deleted or rebuilt meanwhile. Without its files the server would spin, and not even shut down.
  const watch = setInterval(() => {
    access(files.options).catch((error: unknown) => {
      if (hasCode(error, 'ENOENT')) process.kill();
    });
  }, removalPollMs);
  try {
    if (server.isPatient) lowerPriority(process.pid);
    const watched = { identity: process.identity, logFile: layout.errorLog, signal };
    await reportingFileWork(watched, untilServing(server, process, signal));
    const result = await withLocalMysql({ socket: layout.socket, ...login }, signal, work);
    if (!endsInOrder) return result;
    process.signal('SIGTERM');
    const exit = await whileWorking(endMs, watched, process.exited);
    if (exit !== 'late' && exit.code === 0) return result;
    throw failure(
      server,
      `it did not end in order (${exit === 'late' ? 'no progress for ten minutes' : exit.reason})`,
    );
  } finally {
    clearInterval(watch);
    process.kill();
    await process.exited;
    await removeFiles([files.options, files.statements]);
  }
}

interface PrivateFiles {
  readonly options: string;
  readonly statements: string;
}

function privateFiles(layout: MysqlLayout): PrivateFiles {
  const directory = dirname(layout.optionFile);
  return { options: join(directory, 'private.cnf'), statements: join(directory, 'private.sql') };
}

async function endLeftOver(mark: string, user: EngineUser): Promise<void> {
  for (let left = findByArgument(mark, user.uid); left.length > 0; left = findByArgument(mark, user.uid)) {
    for (const process of left) sendSignal(process, 'SIGKILL');
    await sleep(pollMs);
  }
}

async function writeFiles(
  { spec, layout, lifetime, installation, user, statements }: PrivateServer,
  files: PrivateFiles,
): Promise<void> {
  const options = {
    ...privateOptions,
    ...(lifetime === 'temporary' && temporaryOptions),
    ...(statements.length > 0 && { init_file: files.statements }),
  };
  const text = `${mysqlOptionFile({ spec, layout, installation })}${optionLines(options)}`;
  await replaceFile(files.options, text, user);
  await replaceFile(files.statements, statements.map((statement) => `${statement};\n`).join(''), user);
  const { pidFile, socket } = layout;
  await removeFiles([pidFile, socket, `${socket}.lock`]);
}

async function untilServing(
  server: PrivateServer,
  process: EngineProcess,
  signal: AbortSignal,
): Promise<void> {
  let isRunning = true;
  void process.exited.then(() => (isRunning = false));
  const { layout, login, stalledMs = defaultStalledMs } = server;
  const reads = new ReadWatch(process.pid);
  for (;;) {
    signal.throwIfAborted();
    try {
      await withLocalMysql({ socket: layout.socket, ...login }, signal, (session) => session.query('DO 1'));
      return;
    } catch (error) {
      signal.throwIfAborted();
      // An error reply of a running server will not change with another attempt.
      if (!isRunning || (serverErrorNumber(error) ?? 0) > 0) throw failure(server, errorText(error));
    }
    if ((await reads.idleMs()) > stalledMs)
      throw failure(server, `its start hangs: it has read nothing for ${String(stalledMs / 1000)} s`);
    await sleep(pollMs, undefined, { signal });
  }
}

function failure({ layout }: PrivateServer, why: string): KlusterError {
  return new KlusterError(
    'instance_start_failed',
    `a server on the copy in ${layout.data} failed: ${why}; log ${layout.errorLog}`,
  );
}
