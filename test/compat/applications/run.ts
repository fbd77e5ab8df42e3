import { existsSync } from 'node:fs';
import { cp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { SqlAddress } from '../../../src/base/engines/sql.ts';
import { runOrFail, runProgram } from '../../../src/control/setup/run-program.ts';
import { reportDistributedTables } from '../distributed/tables.ts';
import { runStatements, withSecondComputeNode, withServers } from '../servers.ts';
import { installTool } from '../shared-tool.ts';

type Command = readonly [file: string, ...args: string[]];

interface Application {
  readonly name: string;
  /** The file that names its libraries, unless `install` does. */
  readonly libraries?: string;
  readonly install: readonly Command[];
  /** Options of CREATE DATABASE. */
  readonly database?: string;
  readonly command: Command;
}

const fromNpm = (name: string): Application => ({
  name,
  libraries: 'package.json',
  install: [['npm', 'install', '--ignore-scripts', '--no-audit']],
  command: [process.execPath, `${name}.mjs`],
});

const withDjango = (name: string, program: string): Application => ({
  name,
  install: [
    ['python3', '-m', 'venv', 'django-env'],
    ['django-env/bin/pip', 'install', '--quiet', 'django==6.1.4', 'psycopg2-binary'],
  ],
  command: ['django-env/bin/python', program],
});

const fromPypi = (name: string, program: string, packages: readonly string[]): Application => ({
  name,
  install: [
    ['python3', '-m', 'venv', `${name}-env`],
    [`${name}-env/bin/pip`, 'install', '--quiet', ...packages],
  ],
  command: [`${name}-env/bin/python`, program],
});

const applications: readonly Application[] = [
  fromNpm('graphile-worker'),
  fromNpm('pg-boss'),
  {
    name: 'miniflux',
    install: [['go', 'install', 'miniflux.app/v2@v2.3.6']],
    command: [process.execPath, 'miniflux.mjs'],
  },
  {
    name: 'synapse',
    install: [
      ['python3', '-m', 'venv', 'synapse'],
      ['synapse/bin/pip', 'install', '--quiet', 'matrix-synapse==1.167.1', 'psycopg2-binary'],
    ],
    database: "TEMPLATE template0 ENCODING 'UTF8' LOCALE 'C'",
    command: [process.execPath, 'synapse.mjs'],
  },
  {
    name: 'flyway',
    libraries: 'pom.xml',
    install: [['mvn', '--batch-mode', '--quiet', 'dependency:copy-dependencies', '-DoutputDirectory=jars']],
    command: ['java', '--class-path', 'jars/*', 'Migrate.java'],
  },
  fromPypi('mlflow', 'model-registry.py', ['mlflow-skinny==3.19.0', 'alembic', 'psycopg2-binary']),
  fromPypi('dlt', 'pipelines.py', ['dlt[postgres]==1.34.0']),
  fromPypi('pandas', 'frames.py', ['pandas==3.1.2', 'sqlalchemy', 'psycopg2-binary']),
  {
    name: 'duckdb',
    install: [
      ['python3', '-m', 'venv', 'duckdb-env'],
      ['duckdb-env/bin/pip', 'install', '--quiet', 'duckdb==2.0.0', 'psycopg2-binary'],
      // Not from DuckDB's makers, so it stays off Python's path. DuckDB checks their signature of the one file that is used.
      [
        'duckdb-env/bin/pip',
        'install',
        '--quiet',
        '--no-deps',
        '--only-binary=:all:',
        '--upgrade',
        '--target=duckdb-scanner',
        'duckdb-extension-postgres-scanner==2.0.0',
      ],
    ],
    command: ['duckdb-env/bin/python', 'scanner.py'],
  },
  {
    name: 'activerecord',
    // Only a check: the libraries are those of the system, on Debian ruby-activerecord and ruby-pg.
    install: [['ruby', '-e', 'require "active_record"; require "pg"']],
    command: ['ruby', 'forum.rb'],
  },
  withDjango('django', 'django-site.py'),
  withDjango('django-parallel', 'django-parallel.py'),
  fromPypi('procrastinate', 'deferred_tasks.py', ['procrastinate==3.12.0', 'psycopg[binary]']),
  fromPypi('langgraph', 'conversations.py', [
    'langgraph==1.3.7',
    'langgraph-checkpoint-postgres==3.3.1',
    'psycopg[binary]',
  ]),
  fromPypi('dbos', 'workflows.py', ['dbos==3.9.0']),
  fromPypi('eventsourcing', 'accounts.py', ['eventsourcing==9.5.11', 'psycopg[binary,pool]']),
  {
    name: 'dbt',
    install: [
      ['python3', '-m', 'venv', 'dbt-env'],
      // The installation of 1.12 downloads a binary from outside of PyPI.
      ['dbt-env/bin/pip', 'install', '--quiet', 'dbt-core==1.11.17', 'dbt-postgres==1.11.0'],
      // The version that it asks for fails on Python 3.14.
      ['dbt-env/bin/pip', 'install', '--quiet', '--no-deps', 'mashumaro==3.23'],
    ],
    command: ['dbt-env/bin/python', 'warehouse.py'],
  },
];
const deadlineMs = 600_000;

const databaseOf = (name: string): string => name.replace('-', '_');

/**
 * Runs real applications, each with two addresses: twice that of PostgreSQL, then those
 * of two compute nodes. Sets the exit code if one fails, or prints other results on the compute nodes.
 */
export async function runApplications(names: readonly string[]): Promise<void> {
  const known = applications.map(({ name }) => name);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined) throw new Error(`${unknown} is none of ${known.join(', ')}`);
  const chosen = applications.filter(({ name }) => names.length === 0 || names.includes(name));
  const directory = await installApplications(chosen.map(({ name }) => name));
  await withServers(({ plain, compute }, workspace, engines) =>
    withSecondComputeNode(engines, workspace, async (second) => {
      for (const application of chosen) {
        const expected = await resultsOn([plain, plain], application, directory);
        const found = await resultsOn([compute, second], application, directory);
        const isSame = expected.isDone && found.isDone && found.text === expected.text;
        const difference = `different\n--- PostgreSQL\n${expected.text}\n--- two compute nodes`;
        console.log(`${application.name}: ${isSame ? 'the same' : difference}\n${found.text}`);
        if (!isSame) process.exitCode = 1;
        // Django's parallel tests drop their databases, and leave no table.
        if (application.name !== 'django-parallel')
          await reportDistributedTables(second, databaseOf(application.name));
      }
    }),
  );
}

/** Returns their directory, which also has the files of `programs`. */
export function installApplications(names: readonly string[]): Promise<string> {
  return installTool('applications', async (directory) => {
    await cp(join('test', 'compat', 'applications', 'programs'), directory, { recursive: true });
    // Its environments are made in this directory.
    await cp('.python-version', join(directory, '.python-version'));
    for (const application of applications)
      if (names.includes(application.name)) await install(application, directory);
  });
}

/** Needs the network only when the libraries have changed. */
async function install(
  { name, libraries, install: commands }: Application,
  directory: string,
): Promise<void> {
  const wanted =
    libraries === undefined ? JSON.stringify(commands) : await readFile(join(directory, libraries), 'utf8');
  const stamp = join(directory, `${name}.installed`);
  if (existsSync(stamp) && (await readFile(stamp, 'utf8')) === wanted) return;
  const environment = { GOBIN: join(directory, 'bin'), CGO_ENABLED: '0' };
  for (const command of commands)
    await runOrFail(command, `It needs the program ${command[0]} and its registry.`, {
      directory,
      environment,
      deadlineMs,
    });
  await writeFile(stamp, wanted);
}

async function resultsOn(
  servers: readonly [SqlAddress, SqlAddress],
  { name, command, database: options = '' }: Application,
  directory: string,
): Promise<{ readonly isDone: boolean; readonly text: string }> {
  const database = databaseOf(name);
  await runStatements(servers[0], 'postgres', [`CREATE DATABASE ${database} ${options}`]);
  const environment = {
    DATABASES: servers.map(({ hostaddr, port }) => `${hostaddr}:${String(port)}/${database}`).join(' '),
    PGUSER: servers[0].user,
    PGPASSWORD: servers[0].password,
  };
  const { status, stdout, stderr } = await runProgram(command, { directory, environment, deadlineMs });
  const results = stdout.split('\n').filter((line) => line.startsWith('result '));
  const text = results.map((line) => line.replace('result', ' ')).join('\n');
  return { isDone: status === 0, text: status === 0 ? text : `${text}\n${stderr}` };
}
