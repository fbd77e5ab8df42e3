import { mkdir, rm, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import {
  findPostgres,
  ifInstalled,
  type PostgresInstallation,
} from '../../base/engines/installation/installation.ts';
import {
  majorOf,
  newestPostgres,
  oldestPostgres,
} from '../../base/engines/installation/postgres-installation.ts';
import { aptInstall, hostPackagesLock, newestOffered, updateLists } from './host-packages.ts';
import { SetupError } from './report.ts';
import { runProgram } from './run-program.ts';
import { whileLocked } from './setup-lock.ts';

/**
 * Read by postgresql-common when a server package is installed. Our file exists only during the installation.
 */
const noClusterFile = '/etc/postgresql-common/createcluster.d/zz-kluster-setup.conf';

/** The PostgreSQL that agents use, or undefined if there is none. */
export const presentPostgres = (): Promise<PostgresInstallation | undefined> => ifInstalled(findPostgres());

/**
 * The same, or undefined if this system offers a newer major version, which setup then installs in addition.
 */
export async function newestPresentPostgres(): Promise<PostgresInstallation | undefined> {
  const present = await presentPostgres();
  if (present === undefined || process.getuid?.() !== 0) return present;
  const offered = newestOffered(await knownPackages()) ?? 0;
  return offered > majorOf(present) ? undefined : present;
}

/** Installs the newest PostgreSQL of this system with apt-get, if necessary beside an older one. */
export async function installPostgres(): Promise<PostgresInstallation> {
  const present = await newestPresentPostgres();
  if (present !== undefined) return present;
  requireRoot();
  return whileLocked(hostPackagesLock, async () => {
    const meanwhile = await newestPresentPostgres();
    if (meanwhile !== undefined) return meanwhile;
    await installPackages();
    const installed = await presentPostgres();
    if (installed === undefined) {
      throw new SetupError(
        'PostgreSQL is still not found after its packages were installed',
        'Look at `dpkg --list "postgresql*"`, and report this.',
      );
    }
    return installed;
  });
}

function requireRoot(): void {
  if (process.getuid?.() === 0) return;
  throw new SetupError(
    'PostgreSQL is missing',
    'An administrator has to run `kluster setup`, or install PostgreSQL; ' +
      'or run `kluster setup --own-postgres` with KLUSTER_ENGINES set to a directory of yours.',
  );
}

async function installPackages(): Promise<void> {
  let major = newestOffered(await knownPackages());
  if (major === undefined) {
    await updateLists();
    major = newestOffered(await knownPackages());
  }
  if (major === undefined) {
    throw new SetupError(
      `apt knows no package postgresql-${oldestPostgres} to postgresql-${newestPostgres}`,
      'Run `kluster setup --own-postgres`: it takes PostgreSQL from Debian, outside of the packages of this system.',
    );
  }
  await withoutMainCluster(() => aptInstall([`postgresql-${major}`]));
}

/** Empty on a system without apt. */
async function knownPackages(): Promise<readonly string[]> {
  return runProgram(['apt-cache', '--no-all-names', 'pkgnames', 'postgresql-']).then(
    ({ stdout }) => stdout.split('\n'),
    (error: unknown) => {
      if (error instanceof SetupError) return [];
      throw error;
    },
  );
}

/**
 * At its first installation, Debian's package would create and start a database cluster, which Kluster does
 * not need.
 */
async function withoutMainCluster(work: () => Promise<void>): Promise<void> {
  await mkdir(dirname(noClusterFile), { recursive: true });
  await writeFile(noClusterFile, 'create_main_cluster = false\n');
  try {
    await work();
  } finally {
    await rm(noClusterFile, { force: true });
  }
}
