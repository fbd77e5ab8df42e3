import { readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { SqlAddress } from '../../../src/base/engines/sql.ts';
import { runProgram } from '../../../src/control/setup/run-program.ts';
import { PythonTools } from '../../support/python-tools.ts';
import type { Failure, Outcome, Suite } from './suite.ts';

const version = '6.1.4';
const python = new PythonTools(`django-${version}`, [
  'asgiref==3.14.1',
  'sqlparse==0.6.1',
  'psycopg[binary,pool]==3.3.11',
  'pillow==13.1.0',
  'pyyaml==6.0.5',
]);
const testDirectory = join(python.sources, 'tests');
/** These need PostGIS, start programs without a database, or are no tests. */
const leftOut = new Set([
  'gis_tests',
  'admin_scripts',
  'import_error_package',
  'test_runner_apps',
  'requirements',
  'templates',
  '__pycache__',
]);
/** It uses no database, and asserts times of Python, which other work on the machine disturbs. */
const timed = 'serializers.test_deserialization.TestDeserializer.test_crafted_xml_performance';
/** Django creates the tables of all applications of a part first. One that it cannot create would stop the others. */
const applicationsInPart = 24;
const deadlineMs = 30 * 60_000;

function settingsFor({ hostaddr: HOST, port: PORT, user: USER, password: PASSWORD }: SqlAddress): string {
  const database = (NAME: string) => ({
    ENGINE: 'django.db.backends.postgresql',
    NAME,
    HOST,
    PORT,
    USER,
    PASSWORD,
  });
  return [
    `DATABASES = ${JSON.stringify({ default: database('django'), other: database('django_other') })}`,
    "SECRET_KEY = 'only for tests'",
    "PASSWORD_HASHERS = ['django.contrib.auth.hashers.MD5PasswordHasher']",
    "DEFAULT_AUTO_FIELD = 'django.db.models.AutoField'",
    'USE_TZ = False',
  ].join('\n');
}

/** unittest prints a block for each failure. It begins with `ERROR: test_name (its.whole.name)`. */
function failuresIn(printed: string): readonly Failure[] {
  return printed.split(/^={70}\n/mu).flatMap((error) => {
    const test = /^(?:ERROR|FAIL): \S+ \(([\w.]+)\)/u.exec(error)?.[1];
    return test === undefined || test === timed ? [] : [{ test, error }];
  });
}

function outcomeOf(printed: string): Outcome {
  const ran = [...printed.matchAll(/^Ran (\d+) tests? in .*\n\n(.*)$/gmu)].at(-1);
  if (ran === undefined) throw new Error(`Django's tests have no result:\n${printed.slice(-3000)}`);
  const skipped = /skipped=(\d+)/u.exec(ran[2] ?? '')?.[1] ?? 0;
  return { tests: Number(ran[1]) - Number(skipped), failures: failuresIn(printed) };
}

export const django: Suite = {
  name: 'django',

  async parts() {
    await python.install(`django==${version}`);
    const entries = await readdir(testDirectory, { withFileTypes: true });
    const names = entries
      .filter((entry) => entry.isDirectory() && !leftOut.has(entry.name))
      .map(({ name }) => name)
      .toSorted();
    return Array.from({ length: Math.ceil(names.length / applicationsInPart) }, (_, index) =>
      names.slice(index * applicationsInPart, (index + 1) * applicationsInPart),
    );
  },

  async run(tests, server, directory) {
    const settings = `settings_${String(server.port)}`;
    await writeFile(join(directory, `${settings}.py`), settingsFor(server), { mode: 0o600 });
    const { stderr } = await runProgram(
      [
        python.program('python'),
        'runtests.py',
        `--settings=${settings}`,
        '--parallel=1',
        '--noinput',
        ...tests,
      ],
      {
        directory: testDirectory,
        environment: { PYTHONPATH: `${python.sources}:${directory}`, LC_ALL: 'C.UTF-8' },
        deadlineMs,
      },
    );
    return outcomeOf(stderr);
  },
};
