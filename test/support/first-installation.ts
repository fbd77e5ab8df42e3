import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, stat, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { packageRoot } from '../../src/base/system/package-root.ts';
import { copyTree, makeOwnDirectory } from '../../src/base/system/file-tree.ts';
import {
  engineUser,
  findMysql,
  findPostgres,
  type EngineUser,
  type MysqlInstallation,
} from '../../src/base/engines/installation/installation.ts';
import { mysqlTemplate, redoDirectory } from '../../src/base/engines/mysql/template.ts';
import { asUser, cleanEnvironment, runProgram } from '../../src/base/system/run-program.ts';
import { TemplateStore } from '../../src/base/engines/template.ts';
import { templateCache } from './template-cache.ts';

/**
 * An installation as left by the first version, stopped. Metadata, accounts, rows and the files of its home
 * were recorded from a real one (`fixtures/first-installation`). The data directories of the engines are too
 * large for this; they are created here with the same paths and objects. Never adapt this to later versions.
 */

const recorded = join(packageRoot(), 'test', 'support', 'fixtures', 'first-installation');
const signal = (): AbortSignal => AbortSignal.timeout(180_000);
const deadlineMs = 150_000;

interface Place {
  readonly home: string;
  readonly hostaddr: string;
}

const placed = (text: string, { home, hostaddr }: Place): string =>
  text.replaceAll('@HOME@', home).replaceAll('@HOST@', hostaddr);

async function writeRecordedFiles(place: Place): Promise<void> {
  const from = join(recorded, 'home');
  for (const name of await readdir(from, { recursive: true })) {
    if ((await stat(join(from, name))).isDirectory()) continue;
    const path = join(place.home, name);
    await mkdir(dirname(path), { recursive: true, mode: 0o755 });
    await writeFile(path, placed(await readFile(join(from, name), 'utf8'), place), { mode: 0o600 });
  }
}

/** Each directory of an instance contains its token. */
async function markDirectories(record: string, directories: readonly string[]): Promise<void> {
  const { token } = JSON.parse(await readFile(record, 'utf8')) as { token: string };
  for (const directory of directories) {
    await writeFile(join(directory, '.kluster-instance'), token, { mode: 0o600 });
  }
}

interface Storage {
  /** Contains `data`, `tmp` and `run`. */
  readonly home: string;
  /** Contains `binlog`. */
  readonly logs: string;
  /** Contains `redo`. */
  readonly wal: string;
  /** Executed as root of the server. */
  readonly statements: string;
}

async function makeStorage(storage: Storage, mysql: MysqlInstallation, user: EngineUser): Promise<void> {
  const { home, logs, wal } = storage;
  for (const directory of new Set([home, logs, wal])) {
    await mkdir(dirname(directory), { recursive: true });
    await makeOwnDirectory(directory, user);
  }
  const [data, redo] = [join(home, 'data'), join(wal, 'redo')];
  for (const directory of [join(home, 'tmp'), join(home, 'run'), join(logs, 'binlog'), redo]) {
    await makeOwnDirectory(directory, user);
  }
  const template = await new TemplateStore(await templateCache(), user).directory(mysqlTemplate(mysql, user));
  await copyTree({ from: template, to: data, user, signal: signal(), skip: redoDirectory });
  const redoFiles = { from: join(template, redoDirectory), to: join(redo, redoDirectory) };
  await copyTree({ ...redoFiles, user, signal: signal() });
  await execute(storage, mysql, user);
}

/** Runs a server that only this call can reach, and that ends with it. */
async function execute({ home, wal, statements }: Storage, mysql: MysqlInstallation, user: EngineUser) {
  const socket = join(home, 'run', 's');
  const server = mysql.command('mysqld', [
    '--no-defaults',
    `--basedir=${mysql.basedir}`,
    `--plugin-dir=${mysql.pluginDirectory}`,
    `--lc-messages-dir=${mysql.messagesDirectory}`,
    `--datadir=${join(home, 'data')}`,
    `--innodb-log-group-home-dir=${join(wal, 'redo')}`,
    `--socket=${socket}`,
    '--secure-file-priv=NULL',
    '--skip-networking',
    '--partial-revokes=ON',
    '--skip-log-bin',
    '--mysqlx=OFF',
  ]);
  const child = spawn(server.file, [...server.args], {
    cwd: home,
    env: { ...cleanEnvironment },
    stdio: 'ignore',
    ...asUser(user),
  });
  const ended = once(child, 'exit');
  try {
    for (const deadline = Date.now() + deadlineMs; !existsSync(`${socket}.lock`) || !existsSync(socket);) {
      if (child.exitCode !== null || Date.now() > deadline) throw new Error('mysqld did not start');
      await sleep(50);
    }
    const client = mysql.command('mysql', ['--no-defaults', `--socket=${socket}`, '--user=root']);
    const input = `${statements}\nSHUTDOWN;\n`;
    await runProgram('mysql', { ...client, input, user, cwd: home, signal: signal(), deadlineMs });
    await ended;
  } finally {
    child.kill('SIGKILL');
  }
}

/** Without tables: the compute node gets them from the DDL log in the metadata. */
async function makeCompute(directory: string, user: EngineUser): Promise<void> {
  const postgres = await findPostgres();
  await mkdir(dirname(directory), { recursive: true });
  for (const path of [directory, join(directory, 'data'), join(directory, 'run')]) {
    await makeOwnDirectory(path, user);
  }
  const data = join(directory, 'data');
  const run = { user, cwd: directory, signal: signal(), deadlineMs };
  const options = ['--username=kluster_agent', '--encoding=UTF8', '--locale=C.UTF-8', '--data-checksums'];
  await runProgram('initdb', {
    ...run,
    ...postgres.command('initdb', [`--pgdata=${data}`, ...options, '--auth=peer', '--no-sync']),
  });
  const single = ['--single', '-D', data, '-c', 'shared_preload_libraries=kluster', '-c', 'exit_on_error=on'];
  const roles = await readFile(join(recorded, 'compute.sql'), 'utf8');
  for (const [database, statements] of [
    ['template1', ''],
    ['postgres', `${roles}INSERT INTO kluster.ro_weights VALUES (1, 3);\n`],
  ] as const) {
    const input = `CREATE EXTENSION kluster VERSION '1.0';\n${statements}`;
    await runProgram('postgres', { ...run, ...postgres.command('postgres', [...single, database]), input });
  }
}

/** Creates it in `home`, which must not exist. Its servers use the address `hostaddr`. */
export async function makeFirstInstallation(place: Place): Promise<void> {
  const { home } = place;
  const [mysql, user] = [await findMysql(), await engineUser()];
  await mkdir(home, { recursive: true });
  await writeRecordedFiles(place);
  const statements = async (name: string) => placed(await readFile(join(recorded, name), 'utf8'), place);
  const metadata = join(home, 'metadata', 'data', 'metadata');
  await makeStorage(
    { home: metadata, logs: metadata, wal: metadata, statements: await statements('metadata.sql') },
    mysql,
    user,
  );
  await markDirectories(join(home, 'metadata', 'instances', 'metadata.json'), [metadata]);
  const [shard, comp] = ['cluster1-shard1-node1', 'cluster1-comp1'];
  const [storage, logs, wal] = ['storage', 'binlog', 'redo'].map((kind) => join(home, 'data', kind, shard));
  if (storage === undefined || logs === undefined || wal === undefined) throw new TypeError('no directories');
  await makeStorage({ home: storage, logs, wal, statements: await statements('shard.sql') }, mysql, user);
  await markDirectories(join(home, 'agent', 'instances', `${shard}.json`), [storage, logs, wal]);
  const compute = join(home, 'data', 'compute', comp);
  await makeCompute(compute, user);
  await markDirectories(join(home, 'agent', 'instances', `${comp}.json`), [compute]);
  await symlink(await templateCache(), join(home, 'agent', 'templates'));
}
