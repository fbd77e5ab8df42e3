import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { chown, open, readFile, writeFile, type FileHandle } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { HostPort } from '../../src/base/core/model.ts';
import {
  engineUser,
  findPostgres,
  type EngineUser,
  type PostgresInstallation,
} from '../../src/base/engines/installation/installation.ts';
import { withPostgres } from '../../src/base/engines/postgres/connection.ts';
import type { SqlAddress } from '../../src/base/engines/sql.ts';
import { TemplateStore, type Template } from '../../src/base/engines/template.ts';
import { copyTree } from '../../src/base/system/file-tree.ts';
import { asUser, cleanEnvironment, runProgram } from '../../src/base/system/run-program.ts';
import { requireNoFailedAssertion } from './failed-assertions.ts';
import { templateCache } from './template-cache.ts';

/** A real PostgreSQL. */
export interface PostgresServer {
  readonly address: SqlAddress;
  readonly pid: number;
  /** Kills the server process and starts it again. */
  crash(): Promise<void>;
  /** Shuts the server down in order, and starts it again. */
  restart(): Promise<void>;
  stop(): Promise<void>;
}

const readyDeadlineMs = 60_000;
const password = 'Kluster-test-1';

export interface PostgresServerSettings {
  /** Default: the installation that agents use. */
  readonly installation?: PostgresInstallation;
  /** Additional parameters, as `name=value`. */
  readonly parameters?: readonly string[];
  /** Copies a data directory that all tests share, instead of running initdb. Such servers have the same system identifier. */
  readonly isCopy?: boolean;
  /** Additional environment variables. */
  readonly environment?: Readonly<Record<string, string>>;
}

async function ready(address: SqlAddress, child: ChildProcess, log: string): Promise<void> {
  const deadline = performance.now() + readyDeadlineMs;
  for (;;) {
    try {
      await withPostgres(address, new AbortController().signal, (session) => session.query('SELECT 1'));
      return;
    } catch (error) {
      if (child.exitCode !== null || performance.now() > deadline) {
        throw new Error(`postgres did not become ready:\n${await readFile(log, 'utf8')}`, { cause: error });
      }
      await sleep(50);
    }
  }
}

const templateOf = (postgres: PostgresInstallation, owner: EngineUser): Template => ({
  name: `test-postgres-${postgres.version}-1`,
  async build(datadir, signal) {
    const passwordFile = join(dirname(datadir), 'password');
    await writeFile(passwordFile, `${password}\n`);
    await chown(passwordFile, owner.uid, owner.gid);
    await runProgram('initdb', {
      ...postgres.command('initdb', [
        `--pgdata=${datadir}`,
        '--username=postgres',
        `--pwfile=${passwordFile}`,
        '--auth=scram-sha-256',
        '--encoding=UTF8',
        '--locale=C.UTF-8',
        '--no-sync',
      ]),
      user: owner,
      cwd: dirname(datadir),
      signal,
      deadlineMs: readyDeadlineMs,
    });
  },
});

/** Needs an empty directory that engines can use. The caller must stop the server. */
export async function startPostgresIn(
  directory: string,
  { hostaddr, port }: HostPort,
  settings: PostgresServerSettings = {},
): Promise<PostgresServer> {
  const postgres = settings.installation ?? (await findPostgres());
  const owner = await engineUser();
  const datadir = join(directory, 'data');
  const signal = AbortSignal.timeout(readyDeadlineMs);
  const template = templateOf(postgres, owner);
  if (settings.isCopy === true) {
    const from = await new TemplateStore(await templateCache(), owner).directory(template);
    await copyTree({ from, to: datadir, user: owner, signal });
  } else await template.build(datadir, signal);
  const log = join(directory, 'log');
  const file = await open(log, 'w');
  const command = postgres.command('postgres', [
    '-D',
    datadir,
    '-c',
    `listen_addresses=${hostaddr}`,
    '-p',
    String(port),
    '-c',
    'fsync=off',
    '-c',
    `unix_socket_directories=${directory}`,
    ...(settings.parameters ?? []).flatMap((parameter) => ['-c', parameter]),
  ]);
  const start = (): ChildProcess =>
    spawn(command.file, [...command.args], {
      cwd: directory,
      env: { ...cleanEnvironment, ...settings.environment },
      stdio: ['ignore', file.fd, file.fd],
      ...asUser(owner),
    });
  return serve({ hostaddr, port, user: 'postgres', password }, { start, log, file });
}

interface Program {
  readonly start: () => ChildProcess;
  readonly log: string;
  /** The open file of `log`. */
  readonly file: FileHandle;
}

const hasEnded = (child: ChildProcess): boolean => child.exitCode !== null || child.signalCode !== null;

async function end(child: ChildProcess, signal: NodeJS.Signals): Promise<void> {
  if (hasEnded(child)) return;
  const ended = once(child, 'exit');
  child.kill(signal);
  await ended;
}

/** After a kill, the backends need a moment to end. A new server refuses to start before. */
async function startAgain(program: Program, address: SqlAddress): Promise<ChildProcess> {
  for (const deadline = performance.now() + readyDeadlineMs; ; await sleep(100)) {
    const child = program.start();
    try {
      await ready(address, child, program.log);
      return child;
    } catch (error) {
      await end(child, 'SIGINT');
      if (performance.now() > deadline) throw error;
    }
  }
}

async function serve(address: SqlAddress, program: Program): Promise<PostgresServer> {
  let child = program.start();
  const stop = async (): Promise<void> => {
    await end(child, 'SIGINT');
    await program.file.close();
  };
  try {
    await ready(address, child, program.log);
  } catch (error) {
    await stop();
    throw error;
  }
  return {
    address,
    get pid() {
      if (child.pid === undefined) throw new Error('postgres has no process id');
      return child.pid;
    },
    crash: async () => {
      await end(child, 'SIGKILL');
      child = await startAgain(program, address);
    },
    restart: async () => {
      await end(child, 'SIGINT');
      child = await startAgain(program, address);
    },
    stop: async () => {
      await stop();
      await requireNoFailedAssertion(program.log);
    },
  };
}
