import { constants } from 'node:fs';
import { access } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { majorOf } from '../../src/base/engines/installation/postgres-installation.ts';
import { aptInstall, hostPackagesLock, updateLists } from '../../src/control/setup/host-packages.ts';
import { presentPostgres } from '../../src/control/setup/postgres.ts';
import { SetupError } from '../../src/control/setup/report.ts';
import { whileLocked } from '../../src/control/setup/setup-lock.ts';

/** Programs that only tests and benchmarks need, with their Debian packages. */
const tools = [
  { program: 'ip', packageName: 'iproute2' },
  { program: 'curl', packageName: 'curl' },
  { program: 'sysbench', packageName: 'sysbench' },
  { program: 'chromium', packageName: 'chromium' },
  { program: 'restic', packageName: 'restic' },
  { program: 'mydumper', packageName: 'mydumper' },
  { program: 'systemd-analyze', packageName: 'systemd' },
  { program: 'debootstrap', packageName: 'debootstrap' },
] as const;

/** Programs that check the sources of the extension (`npm run check`). */
const checkTools = [
  { program: 'clang-format', packageName: 'clang-format' },
  { program: 'cppcheck', packageName: 'cppcheck' },
] as const;

type Tool = (typeof tools | typeof checkTools)[number];

/** Also the directories of administration programs, which are not in every PATH. */
const places = [...(process.env['PATH'] ?? '').split(delimiter), '/usr/sbin', '/sbin', '/usr/bin', '/bin'];

async function isIn(directories: readonly string[], name: string, mode: number): Promise<boolean> {
  for (const directory of directories) {
    const found = await access(join(directory, name), mode).then(
      () => true,
      () => false,
    );
    if (found) return true;
  }
  return false;
}

/** The foreign data wrapper for comparisons with compute nodes, for the installed PostgreSQL. */
async function missingForeignDataWrapper(): Promise<readonly string[]> {
  const postgres = await presentPostgres();
  if (postgres === undefined) return [];
  // Loadable modules are in lib for Debian and RPM packages, and in lib/postgresql for source builds.
  const directories = ['lib', 'lib/postgresql', 'lib64'].map((place) => join(postgres.directory, place));
  if (await isIn(directories, 'mysql_fdw.so', constants.R_OK)) return [];
  return [`postgresql-${String(majorOf(postgres))}-mysql-fdw`];
}

/** Without these fonts, the Chinese pages of the console show only empty boxes. */
async function missingFonts(): Promise<readonly string[]> {
  const found = await isIn(['/usr/share/fonts/truetype/wqy'], 'wqy-microhei.ttc', constants.R_OK);
  return found ? [] : ['fonts-wqy-microhei'];
}

/** Packages for the tests that are missing on this machine. */
export async function missingTestPackages(): Promise<readonly string[]> {
  return [
    ...(await packagesOfMissing(tools)),
    ...(await missingFonts()),
    ...(await missingForeignDataWrapper()),
  ];
}

async function packagesOfMissing(wanted: readonly Tool[]): Promise<readonly string[]> {
  const found = await Promise.all(wanted.map(({ program }) => isIn(places, program, constants.X_OK)));
  return wanted.filter((_, index) => found[index] === false).map(({ packageName }) => packageName);
}

/** @throws SetupError when packages are missing and cannot be installed */
export async function installCheckPackages(): Promise<void> {
  const missing = await packagesOfMissing(checkTools);
  if (missing.length > 0) await installPackages(missing, 'checks');
}

export async function installTestPackages(): Promise<void> {
  const missing = await missingTestPackages();
  if (missing.length > 0) await installPackages(missing, 'tests');
}

async function installPackages(missing: readonly string[], what: 'checks' | 'tests'): Promise<void> {
  if (process.getuid?.() !== 0) {
    throw new SetupError(
      `the ${what} need ${missing.join(' and ')}`,
      `An administrator has to run \`apt-get install ${missing.join(' ')}\`.`,
    );
  }
  await whileLocked(hostPackagesLock, async () => {
    await updateLists();
    await aptInstall(missing);
  });
}
