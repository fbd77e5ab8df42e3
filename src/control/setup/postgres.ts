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
import { installedExtension } from '../../base/engines/installation/postgres-extension.ts';
import { latestOfEach, ownBuilds } from './builds.ts';
import { hasBuildTools } from './compute-extension.ts';
import { Conda, condaAdvice } from './conda.ts';
import { installCondaPostgres } from './conda-postgres.ts';
import {
  aptInstall,
  hostPackagesLock,
  mayInstallPackages,
  newestOffered,
  updateLists,
} from './host-packages.ts';
import { SetupError } from './report.ts';
import { runProgram } from './run-program.ts';
import { whileLocked } from './setup-lock.ts';
import { updateUnpackedPostgres } from './unpacked-postgres.ts';

/**
 * Read by postgresql-common when a server package is installed. Our file exists only during the installation.
 */
const noClusterFile = '/etc/postgresql-common/createcluster.d/zz-kluster-setup.conf';

/** The PostgreSQL that agents use, or undefined if there is none. */
export const presentPostgres = (): Promise<PostgresInstallation | undefined> => ifInstalled(findPostgres());

/** The same, or undefined if only a PostgreSQL from conda-forge can get the extension here. */
export async function extensiblePostgres(): Promise<PostgresInstallation | undefined> {
  const present = await presentPostgres();
  if (present === undefined || (await mayInstallPackages()) || !(await Conda.isOnPath())) return present;
  const isExtensible = (await installedExtension(present)) !== undefined || (await hasBuildTools(present));
  return isExtensible ? present : undefined;
}

/**
 * The same, or undefined if this system offers a newer major version, which setup then installs in addition.
 */
export async function newestPresentPostgres(): Promise<PostgresInstallation | undefined> {
  const present = await extensiblePostgres();
  if (present === undefined || process.getuid?.() !== 0) return present;
  const offered = newestOffered(await knownPackages()) ?? 0;
  return offered > majorOf(present) ? undefined : present;
}

/** Installs the newest PostgreSQL of this system with apt-get, if necessary beside an older one; else that of conda-forge. */
export async function installPostgres(engines: string): Promise<PostgresInstallation> {
  const present = await newestPresentPostgres();
  if (present !== undefined) return present;
  const mayInstall = await mayInstallPackages();
  const major = mayInstall ? await offeredMajor() : undefined;
  if (major !== undefined) return installPackage(major);
  if (await Conda.isOnPath()) return installCondaPostgres(engines);
  const versions = `${oldestPostgres} to ${newestPostgres}`;
  throw new SetupError(
    mayInstall
      ? `apt knows no PostgreSQL ${versions}`
      : 'PostgreSQL is missing, and setup installs packages only as root, with apt',
    `${condaAdvice} Or install PostgreSQL ${versions} with its server headers, MariaDB Connector/C with headers, gcc and make yourself. ` +
      'On Debian, `kluster setup --own-postgres` also works without root.',
  );
}

/** Gives each PostgreSQL in the engines directory its present packages. Those of the system are left to the system. */
export async function updateOwnPostgres(engines: string): Promise<void> {
  for (const build of latestOfEach(await ownBuilds(engines, 'postgres'))) {
    if (build.source === 'debian') await updateUnpackedPostgres(engines, build);
    else await installCondaPostgres(engines, Number(build.version));
  }
}

async function installPackage(major: number): Promise<PostgresInstallation> {
  return whileLocked(hostPackagesLock, async () => {
    const meanwhile = await newestPresentPostgres();
    if (meanwhile !== undefined) return meanwhile;
    await withoutMainCluster(() => aptInstall([`postgresql-${major}`]));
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

async function offeredMajor(): Promise<number | undefined> {
  const known = newestOffered(await knownPackages());
  if (known !== undefined) return known;
  await whileLocked(hostPackagesLock, updateLists);
  return newestOffered(await knownPackages());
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
