import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { open, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { PostgresInstallation } from '../../src/base/engines/installation/installation.ts';
import { cleanEnvironment } from '../../src/base/system/run-program.ts';
import type { SqlAddress } from '../../src/base/engines/sql.ts';
import type { RegressionTests } from './sources.ts';

export const regressionDatabase = 'regression';
const fileDeadlineMs = 15 * 60_000;
const options = [
  '--no-psqlrc',
  '--echo-all',
  '--set=VERBOSITY=sqlstate',
  '--set=HIDE_TABLEAM=on',
  '--set=HIDE_TOAST_COMPRESSION=on',
  regressionDatabase,
];

/** psql as PostgreSQL's own test driver runs it, but with error codes in place of messages. */
export class RegressionSession {
  readonly #postgres: PostgresInstallation;
  readonly #address: SqlAddress;
  readonly #tests: RegressionTests;
  readonly #directory: string;

  /** `directory` takes what psql prints. */
  constructor(
    postgres: PostgresInstallation,
    address: SqlAddress,
    tests: RegressionTests,
    directory: string,
  ) {
    this.#postgres = postgres;
    this.#address = address;
    this.#tests = tests;
    this.#directory = directory;
  }

  /** What psql printed for the statements of `text`. */
  async run(name: string, text: string): Promise<string> {
    const [input, output] = [join(this.#directory, `${name}.sql`), join(this.#directory, `${name}.out`)];
    await writeFile(input, text, 'latin1');
    const [reading, printed] = [await open(input), await open(output, 'w')];
    try {
      const { file, args } = this.#postgres.command('psql', options);
      const child = spawn(file, [...args], {
        stdio: [reading.fd, printed.fd, printed.fd],
        env: this.#environment(),
        timeout: fileDeadlineMs,
      });
      await once(child, 'exit');
    } finally {
      await Promise.all([reading.close(), printed.close()]);
    }
    return readFile(output, 'latin1');
  }

  #environment(): NodeJS.ProcessEnv {
    const { hostaddr, port, user, password } = this.#address;
    return {
      ...cleanEnvironment,
      LC_MESSAGES: 'C',
      PGHOST: hostaddr,
      PGPORT: String(port),
      PGUSER: user,
      PGPASSWORD: password,
      PGTZ: 'PST8PDT',
      PGDATESTYLE: 'Postgres, MDY',
      // Without bitmap scans PostgreSQL reads rows in the order of an index, as MySQL does. Some tests show this order.
      PGOPTIONS: '-c intervalstyle=postgres_verbose -c statement_timeout=300000 -c enable_bitmapscan=off',
      PG_ABS_SRCDIR: this.#tests.directory,
      PG_ABS_BUILDDIR: this.#directory,
      PG_LIBDIR: this.#tests.library,
      PG_DLSUFFIX: '.so',
    };
  }
}
