import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { SqlAddress } from '../../../src/base/engines/sql.ts';
import { runProgram } from '../../../src/control/setup/run-program.ts';
import { PythonTools } from '../../support/python-tools.ts';
import { runStatements } from '../servers.ts';
import type { Outcome, Suite } from './suite.ts';

const version = '2.1.11';
const python = new PythonTools(`sqlalchemy-${version}`, [
  'pytest==9.2.0',
  'greenlet==3.5.6',
  'typing_extensions==4.16.0',
  'psycopg[binary]==3.3.11',
]);
const deadlineMs = 30 * 60_000;
/** SQLAlchemy marks the tests whose result depends on the database. */
const options = [
  '-m',
  'backend and not memory_intensive and not timing_intensive',
  '--maxfail=0',
  '-q',
  '--tb=no',
  '-rfE',
  '-p',
  'no:cacheprovider',
];

/** As SQLAlchemy's README.unittests.rst asks for. */
async function makeDatabase(server: SqlAddress): Promise<void> {
  await runStatements(server, 'postgres', ['DROP DATABASE IF EXISTS test', 'CREATE DATABASE test']);
  await runStatements(server, 'test', [
    ...['test_schema', 'test_schema_2'].map((name) => `CREATE SCHEMA ${name}`),
    ...['hstore', 'citext', 'btree_gist'].map((name) => `CREATE EXTENSION ${name}`),
  ]);
}

/** pytest ends with a line for each failure, `FAILED its::name - the error`, and with the numbers. */
function outcomeOf(printed: string): Outcome {
  const numbers = /^=* ?(\d+ \w+.*) in [\d.]+s/mu.exec(printed)?.[1];
  if (numbers === undefined) throw new Error(`SQLAlchemy's tests have no result:\n${printed.slice(-3000)}`);
  const counts = [...numbers.matchAll(/(\d+) (?:passed|failed|errors?)/gu)].map(([, count]) => Number(count));
  const failures = printed
    .split(/^(?:FAILED|ERROR) (?=test\/)/mu)
    .slice(1)
    .map((error) => ({
      // SQLAlchemy adds the database to the name of the class, but finds the test only without it.
      test: (/^[^[\s]*/u.exec(error)?.[0] ?? '').replace(/_postgresql\+psycopg[\d_]*/u, ''),
      error,
    }));
  return { tests: counts.reduce((sum, count) => sum + count, 0), failures };
}

export const sqlalchemy: Suite = {
  name: 'sqlalchemy',

  async parts() {
    await python.install(`sqlalchemy==${version}`);
    return [
      ['test/dialect/test_suite.py'],
      ['test/dialect/postgresql'],
      ['test/sql', 'test/engine'],
      ['test/orm', 'test/ext'],
    ];
  },

  async run(tests, server, directory) {
    await makeDatabase(server);
    const { hostaddr, port, user, password } = server;
    const passwords = join(directory, 'passwords');
    await writeFile(passwords, `*:*:*:${user}:${password}\n`, { mode: 0o600 });
    const address = `--dburi=postgresql+psycopg://${user}@${hostaddr}:${String(port)}/test`;
    const { stdout } = await runProgram([python.program('pytest'), address, ...options, ...tests], {
      directory: python.sources,
      // With CI set, pytest does not cut the errors off.
      environment: { PGPASSFILE: passwords, LC_ALL: 'C.UTF-8', CI: 'true' },
      deadlineMs,
    });
    return outcomeOf(stdout);
  },
};
