import { existsSync } from 'node:fs';
import { mkdir, readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { PrivateApt } from '../../src/control/setup/private-apt.ts';
import { runOrFail } from '../../src/control/setup/run-program.ts';
import {
  findOriginalPostgres,
  type PostgresInstallation,
} from '../../src/base/engines/installation/installation.ts';
import { majorOf } from '../../src/base/engines/installation/postgres-installation.ts';
import { installTool } from './shared-tool.ts';

/** The release of Debian that has the sources of a PostgreSQL version. */
const suites: Readonly<Record<number, string>> = { 15: 'bookworm', 17: 'trixie', 18: 'sid' };
const buildDeadlineMs = 5 * 60_000;

/** PostgreSQL's own regression tests. */
export interface RegressionTests {
  /** With `sql`, `data` and `parallel_schedule`. */
  readonly directory: string;
  /** Has the library `regress.so`, whose C functions the tests define. */
  readonly library: string;
}

/** Fetches the tests once, from Debian's source package of this PostgreSQL version. */
export async function regressionTests(postgres: PostgresInstallation): Promise<RegressionTests> {
  const major = majorOf(postgres);
  const place = await installTool(`postgresql-${String(major)}-source`, async (into) => {
    if (!existsSync(into)) await fetchInto(into, major);
  });
  const directory = join(place, 'src', 'test', 'regress');
  return { directory, library: directory };
}

async function fetchInto(place: string, major: number): Promise<void> {
  const suite = suites[major];
  if (suite === undefined)
    throw new Error(`no release of Debian has the sources of PostgreSQL ${String(major)}`);
  const temporary = `${place}.installing`;
  await rm(temporary, { recursive: true, force: true });
  await mkdir(join(temporary, 'unpacked'), { recursive: true });
  try {
    const apt = await PrivateApt.open(join(temporary, 'apt'), [suite], [], ['deb-src']);
    await apt.downloadSource(`postgresql-${String(major)}`, temporary);
    const archive = (await readdir(temporary)).find((name) => name.includes('.orig.tar.'));
    if (archive === undefined)
      throw new Error(`Debian's sources of PostgreSQL ${String(major)} have no archive`);
    const unpacked = join(temporary, 'unpacked');
    const unpack = [
      'tar',
      '--extract',
      `--file=${join(temporary, archive)}`,
      '--strip-components=1',
    ] as const;
    await runOrFail([...unpack, `--directory=${unpacked}`, '--no-same-owner'], 'Install tar and bzip2.', {
      deadlineMs: buildDeadlineMs,
    });
    await buildLibrary(join(unpacked, 'src', 'test', 'regress'));
    await rename(unpacked, place);
  } finally {
    await rm(temporary, { recursive: true, force: true });
  }
}

async function buildLibrary(directory: string): Promise<void> {
  const postgres = await findOriginalPostgres();
  const { file, args } = postgres.command('pg_config', ['--includedir-server']);
  const includes = (await runOrFail([file, ...args], 'Run `npm run setup`.')).trim();
  await runOrFail(
    [
      'gcc',
      '-O2',
      '-fPIC',
      '-shared',
      `-I${includes}`,
      '-o',
      join(directory, 'regress.so'),
      join(directory, 'regress.c'),
    ],
    'Run `npm run setup`, which installs the headers of PostgreSQL.',
    { deadlineMs: buildDeadlineMs },
  );
}
