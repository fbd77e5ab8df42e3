import { spawn, type ChildProcess } from 'node:child_process';
import { createHash } from 'node:crypto';
import { chmod, chown, cp, mkdtemp, open, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { MetadataDatabase, type MetadataOptions } from '../../src/control/catalog/database/database.ts';
import { createMetadataDatabase, migrate } from '../../src/control/catalog/database/migrate.ts';
import {
  engineUser,
  findMysql,
  type EngineUser,
  type MysqlInstallation,
} from '../../src/base/engines/installation/installation.ts';
import { withMysql } from '../../src/base/engines/mysql/session/connection.ts';
import { mysqlTemplate } from '../../src/base/engines/mysql/template.ts';
import { packageRoot } from '../../src/base/system/package-root.ts';
import { asUser, cleanEnvironment } from '../../src/base/system/run-program.ts';
import { TemplateStore } from '../../src/base/engines/template.ts';
import { reservePort, type ReservedPort } from './run/reserved-port.ts';
import { templateCache } from './template-cache.ts';

const user = 'kluster_test';
const password = 'Kluster-test-1';
const startDeadlineMs = 60_000;

/** A real mysqld for the tests of one file. */
export interface MetadataServer {
  readonly hostaddr: string;
  readonly port: number;
  /** Connection options with an account that has all privileges. */
  options(database: string): MetadataOptions;
  /** Creates and opens a database with the whole schema; `leads`: as the leader (default). */
  database(settings?: { leads?: boolean; connectionLimit?: number }): Promise<MetadataDatabase>;
  /** Creates and opens a database without tables. */
  emptyDatabase(): Promise<MetadataDatabase>;
  /** Name of the last created database. */
  readonly currentDatabase: string;
  /** Opens the last created database like another manager. */
  another(settings?: { connectionLimit?: number }): MetadataDatabase;
  /** Closes all connections, stops the server and deletes its files. */
  stop(): Promise<void>;
}

function serverArguments(mysql: MysqlInstallation, datadir: string): string[] {
  return [
    '--no-defaults',
    `--basedir=${mysql.basedir}`,
    `--plugin-dir=${mysql.pluginDirectory}`,
    `--lc-messages-dir=${mysql.messagesDirectory}`,
    `--datadir=${datadir}`,
    '--secure-file-priv=NULL',
    '--innodb-buffer-pool-size=64M',
    '--innodb-redo-log-capacity=16M',
  ];
}

/** Without durability, which takes time and is not tested here. */
const servingArguments = [
  '--innodb-flush-log-at-trx-commit=2',
  '--innodb-flush-method=nosync',
  '--mysqlx=OFF',
  '--skip-name-resolve',
  '--default-time-zone=+05:00',
  '--sql-mode=STRICT_TRANS_TABLES,NO_ZERO_IN_DATE,NO_ZERO_DATE,ERROR_FOR_DIVISION_BY_ZERO,NO_ENGINE_SUBSTITUTION',
];

const loggingArguments = ['--log-bin=binlog', '--gtid-mode=ON', '--enforce-gtid-consistency=ON'];

/** Shared by all tests, because creating a data directory takes seconds. */
async function initialised(mysql: MysqlInstallation, owner: EngineUser): Promise<string> {
  return new TemplateStore(await templateCache(), owner).directory(mysqlTemplate(mysql, owner));
}

/** The same with the whole schema in the first database, because the migrations take seconds too. */
async function migrated(mysql: MysqlInstallation, owner: EngineUser): Promise<string> {
  const migrations = join(packageRoot(), 'src', 'catalog', 'migrations');
  const digest = createHash('sha256');
  for (const name of (await readdir(migrations)).toSorted())
    digest.update(await readFile(join(migrations, name)));
  return new TemplateStore(await templateCache(), owner).directory({
    name: `test-${mysqlTemplate(mysql, owner).name}-${digest.digest('hex').slice(0, 12)}`,
    async build(directory) {
      const server = await startServer();
      try {
        await server.database({ leads: false });
        await server.shutDownInto(directory);
      } finally {
        await server.stop();
      }
    },
  });
}

async function chownTree(directory: string, owner: EngineUser): Promise<void> {
  if (process.getuid?.() !== 0) return;
  const names = await readdir(directory, { recursive: true });
  await Promise.all(
    [directory, ...names.map((name) => join(directory, name))].map((path) =>
      chown(path, owner.uid, owner.gid),
    ),
  );
}

interface Settings {
  readonly hasLogs?: boolean;
  /** Makes the first call of `database` fast. */
  readonly isMigrated?: boolean;
}

class Server implements MetadataServer {
  readonly hostaddr = '127.0.0.1';
  readonly port: number;
  private readonly directory: string;
  private readonly reserved: ReservedPort;
  private readonly opened: MetadataDatabase[] = [];
  private process: ChildProcess | undefined;
  private databases = 0;

  constructor(directory: string, reserved: ReservedPort) {
    this.directory = directory;
    this.reserved = reserved;
    this.port = reserved.port;
  }

  async start(
    mysql: MysqlInstallation,
    owner: EngineUser,
    { hasLogs = false, isMigrated = false }: Settings,
  ): Promise<void> {
    const datadir = join(this.directory, 'data');
    const accounts = join(this.directory, 'accounts.sql');
    await cp(await (isMigrated ? migrated : initialised)(mysql, owner), datadir, { recursive: true });
    await writeFile(
      accounts,
      `CREATE USER IF NOT EXISTS '${user}'@'%' IDENTIFIED BY '${password}' REQUIRE SSL;\nGRANT ALL ON *.* TO '${user}'@'%' WITH GRANT OPTION;\n`,
    );
    await chownTree(this.directory, owner);
    const command = mysql.command('mysqld', [
      ...serverArguments(mysql, datadir),
      ...servingArguments,
      ...(hasLogs ? loggingArguments : ['--disable-log-bin']),
      `--bind-address=${this.hostaddr}`,
      `--port=${String(this.port)}`,
      `--socket=${join(this.directory, 's')}`,
      `--pid-file=${join(this.directory, 'pid')}`,
      `--tmpdir=${this.directory}`,
      `--init-file=${accounts}`,
    ]);
    const log = await open(this.logFile, 'w');
    this.process = spawn(command.file, [...command.args], {
      cwd: this.directory,
      env: { ...cleanEnvironment },
      stdio: ['ignore', log.fd, log.fd],
      ...asUser(owner),
    });
    await log.close();
    await this.ready(this.process);
  }

  options(database: string): MetadataOptions {
    return { hostaddr: this.hostaddr, port: this.port, user, password, database };
  }

  async database(settings: { leads?: boolean; connectionLimit?: number } = {}): Promise<MetadataDatabase> {
    const database = await this.emptyDatabase(settings);
    await migrate(database);
    if (settings.leads !== false) await database.beginTerm('test');
    return database;
  }

  async emptyDatabase(settings: { connectionLimit?: number } = {}): Promise<MetadataDatabase> {
    this.databases += 1;
    await createMetadataDatabase(this.options(this.currentDatabase));
    return this.another(settings);
  }

  another(settings: { connectionLimit?: number } = {}): MetadataDatabase {
    const { connectionLimit = 4 } = settings;
    const database = MetadataDatabase.open({ ...this.options(this.currentDatabase), connectionLimit });
    this.opened.push(database);
    return database;
  }

  async shutDownInto(target: string): Promise<void> {
    await this.end('SIGTERM');
    await cp(join(this.directory, 'data'), target, { recursive: true });
  }

  private async end(signal: NodeJS.Signals): Promise<void> {
    await Promise.all(this.opened.splice(0).map((database) => database.close()));
    const child = this.process;
    if (child !== undefined && child.exitCode === null && child.signalCode === null) {
      const ended = new Promise((resolve) => {
        child.once('exit', resolve);
      });
      child.kill(signal);
      await ended;
    }
  }

  async stop(): Promise<void> {
    await this.end('SIGKILL');
    this.reserved.release();
    await rm(this.directory, { recursive: true, force: true });
  }

  get currentDatabase(): string {
    return `metadata_${String(this.databases)}`;
  }

  private get logFile(): string {
    return join(this.directory, 'log');
  }

  private async ready(child: ChildProcess): Promise<void> {
    const deadline = performance.now() + startDeadlineMs;
    const address = { hostaddr: this.hostaddr, port: this.port, user, password };
    for (;;) {
      try {
        await withMysql(address, new AbortController().signal, (session) => session.query('SELECT 1'));
        return;
      } catch (error) {
        const ended = child.exitCode !== null || child.signalCode !== null;
        if (ended || performance.now() > deadline) {
          const log = await readFile(this.logFile, 'utf8');
          throw new Error(`mysqld did not become ready:\n${log.slice(-3000)}`, { cause: error });
        }
        await sleep(50);
      }
    }
  }
}

/** Starts a server within two seconds (ten for the first time on a machine). The caller must stop it. */
export const startMetadataServer: (settings?: Settings) => Promise<MetadataServer> = startServer;

async function startServer(settings: Settings = {}): Promise<Server> {
  const [mysql, owner] = await Promise.all([findMysql(), engineUser()]);
  const directory = await mkdtemp(join(tmpdir(), 'm-'));
  await chmod(directory, 0o755);
  const server = new Server(directory, await reservePort('127.0.0.1'));
  try {
    await server.start(mysql, owner, settings);
    return server;
  } catch (error) {
    await server.stop();
    throw error;
  }
}
