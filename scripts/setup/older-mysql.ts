import { existsSync } from 'node:fs';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import {
  enginesDirectory,
  findMysql,
  type MysqlInstallation,
} from '../../src/base/engines/installation/installation.ts';
import { SetupError } from '../../src/control/setup/report.ts';
import { runOrFail, runProgram } from '../../src/control/setup/run-program.ts';
import { whileLocked } from '../../src/control/setup/setup-lock.ts';

/** Two patch releases of the oldest supported series. Debian has neither. They come without MySQL Router. */
export const olderVersions = { oldest: '8.4.0', older: '8.4.2' } as const;

const downloadDeadlineMs = 15 * 60_000;

/** Agents do not search here. */
const toolsDirectory = (): string => join(enginesDirectory(), 'test-tools');
const placeOf = (version: string): string => join(toolsDirectory(), `mysql-${version}`);
/** Written last. The directory cannot be filled under another name, because conda writes its path into the files. */
const markOf = (version: string): string => join(placeOf(version), 'complete');

const missingVersions = (): readonly string[] =>
  Object.values(olderVersions).filter((version) => !existsSync(markOf(version)));

export const hasOlderMysql = (): Promise<boolean> => Promise.resolve(missingVersions().length === 0);

export async function installOlderMysql(): Promise<void> {
  if (await hasOlderMysql()) return;
  await runProgram(['micromamba', '--version']).catch((error: unknown) => {
    const advice = 'Install micromamba, which fetches MySQL 8.4 from conda-forge. Only tests need it.';
    throw new SetupError('micromamba is not installed', advice, error);
  });
  await mkdir(toolsDirectory(), { recursive: true });
  await whileLocked(join(toolsDirectory(), '.setup.lock'), async () => {
    for (const version of missingVersions()) await fetchVersion(version);
  });
}

async function fetchVersion(version: string): Promise<void> {
  const place = placeOf(version);
  await rm(place, { recursive: true, force: true });
  const packages = ['mysql-server', 'mysql-client'].map((name) => `${name}==${version}`);
  await runOrFail(
    [
      'micromamba',
      'create',
      '--yes',
      '--prefix',
      place,
      '--override-channels',
      '--channel',
      'conda-forge',
      ...packages,
    ],
    'Check the network of this machine, then run setup again.',
    { deadlineMs: downloadDeadlineMs },
  );
  await findMysql({ directory: place });
  await writeFile(markOf(version), '');
}

/** @throws Error with the command that installs it */
export async function mysqlOfTests(version: string): Promise<MysqlInstallation> {
  if (existsSync(markOf(version))) return findMysql({ directory: placeOf(version) });
  throw new Error(
    `this test needs MySQL ${version} in ${toolsDirectory()}: run \`npm run test:long\` once with a network; ` +
      'it fetches what is missing, or says why it cannot',
  );
}
