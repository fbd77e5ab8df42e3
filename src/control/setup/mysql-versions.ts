import { lstat, realpath, rename, symlink } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { errorText } from '../../base/core/errors/kluster-error.ts';
import { versionToRun } from '../../base/core/versions/mysql-versions.ts';
import { matchesVersion } from '../../base/core/versions/version-order.ts';
import {
  findEachMysql,
  findEachUnconfinedMysql,
  findMysql,
  ifInstalled,
  type MysqlInstallation,
} from '../../base/engines/installation/installation.ts';
import {
  mysqlIn,
  mysqlVersionsIn,
  systemMysqlObstacle,
} from '../../base/engines/installation/mysql-installation.ts';
import { engineUser } from '../../base/system/engine-user.ts';
import { findByPath } from '../../base/system/process-identity.ts';
import { runProgram } from '../../base/system/run-program.ts';
import { requireComplete } from './mysql-parts.ts';
import { whileFilling } from './private-prefix.ts';
import { SetupError, progress } from './report.ts';

/** Versions of MySQL that setup has not fetched itself, and the removal of versions. */

/** An instance of this machine with the version that its next start needs. */
export interface MysqlUser {
  readonly instanceId: string;
  readonly version: string;
}

const startDeadlineMs = 30_000;

/** The instances that run with one of the installed versions, or will at their next start. */
export function usersOf(
  { version }: MysqlInstallation,
  installed: readonly MysqlInstallation[],
  users: readonly MysqlUser[],
): readonly string[] {
  const versions = installed.map((one) => one.version);
  return users
    .filter((user) => versionToRun(user.version, versions) === version)
    .map((user) => user.instanceId);
}

/**
 * Lets agents find a MySQL that somebody else has installed or unpacked, by a link to it.
 * @throws SetupError when Kluster cannot use it, or has this version in another place
 */
export async function registerMysql(engines: string, given: string): Promise<MysqlInstallation> {
  const mysql = await mysqlIn(resolve(given)).catch((error: unknown) => {
    const advice =
      'Name the directory that has bin/mysqld, or a copy of a directory mysql-VERSION of another machine.';
    throw new SetupError(errorText(error), advice, error);
  });
  await requireComplete(mysql);
  await requireStartable(mysql);
  const obstacle = mysql.directory === '/usr' ? await systemMysqlObstacle() : undefined;
  if (obstacle !== undefined) progress(`its servers will probably not start: ${obstacle}`);
  return whileFilling({ title: 'MySQL', engines, neededBytes: 0 }, async ({ temporary }) => {
    const same = (await findEachUnconfinedMysql()).find(({ version }) => version === mysql.version);
    if (same?.directory === mysql.directory) return mysql;
    if (same !== undefined) {
      throw new SetupError(
        `MySQL ${mysql.version} is installed already, in ${same.directory}`,
        'Nothing was changed. Servers use this one.',
      );
    }
    const link = join(temporary, 'link');
    await symlink(mysql.directory, link);
    // Replaces a link whose target is gone, but no directory.
    await rename(link, await placeFor(engines, mysql.version));
    return mysql;
  });
}

/** The name of a version. A link of an earlier registration may have it, if that installation was updated in its place. */
async function placeFor(engines: string, version: string): Promise<string> {
  const place = join(engines, `mysql-${version}`);
  const there = await ifInstalled(findMysql({ directory: place }));
  return there === undefined || there.version === version ? place : `${place}.${String(Date.now())}`;
}

/** A directory below /root works for setup, but not for the servers. */
async function requireStartable(mysql: MysqlInstallation): Promise<void> {
  const user = await engineUser();
  const command = mysql.command('mysqld', ['--no-defaults', '--version']);
  const limits = { signal: AbortSignal.timeout(startDeadlineMs), deadlineMs: startDeadlineMs };
  await runProgram('mysqld', { ...command, user, cwd: '/', ...limits }).catch((error: unknown) => {
    throw new SetupError(
      `the user ${user.name} cannot run MySQL in ${mysql.directory}: ${errorText(error)}`,
      'Move it to a directory that every user can read, such as one below /opt.',
      error,
    );
  });
}

/**
 * Deletes a version that setup has fetched, or the link to a registered one.
 * @param users is called under the lock of setup
 * @throws SetupError when it is in use, the last one, or belongs to the system
 */
export async function removeMysql(
  engines: string,
  wanted: string,
  users: () => Promise<readonly MysqlUser[]>,
): Promise<MysqlInstallation> {
  return whileFilling({ title: 'MySQL', engines, neededBytes: 0 }, async ({ temporary }) => {
    const installed = await findEachMysql();
    const mysql = onlyMatch(installed, wanted);
    const entries = await entriesOf(engines, mysql);
    if (entries.length === 0) {
      const advice =
        'Remove its packages or its directory yourself, when `kluster setup --check` calls it unused.';
      throw new SetupError(`setup has not installed MySQL ${mysql.version} in ${mysql.directory}`, advice);
    }
    const directories = await Promise.all(entries.map((entry) => realpath(entry)));
    requireUnused(mysql, installed, await users(), new Set(directories));
    // The temporary directory is deleted afterwards. So agents never find half of an installation.
    for (const [index, entry] of entries.entries()) await rename(entry, join(temporary, String(index)));
    return mysql;
  });
}

function onlyMatch(installed: readonly MysqlInstallation[], wanted: string): MysqlInstallation {
  const [first, ...others] = installed.filter(({ version }) => matchesVersion(version, wanted));
  if (first !== undefined && others.length === 0) return first;
  throw new SetupError(
    first === undefined
      ? `MySQL ${wanted} is not installed`
      : `several versions of MySQL ${wanted} are installed`,
    `Name one of these: ${installed.map(({ version }) => version).join(', ')}.`,
  );
}

/** The names in the engines directory that lead to a version, also to its replaced builds; the links first. */
async function entriesOf(engines: string, { version }: MysqlInstallation): Promise<readonly string[]> {
  const entries: string[] = [];
  for (const entry of [join(engines, 'mysql'), ...(await mysqlVersionsIn(engines))]) {
    if ((await ifInstalled(mysqlIn(entry)))?.version !== version) continue;
    if ((await lstat(entry)).isSymbolicLink()) entries.unshift(entry);
    else entries.push(entry);
  }
  return entries;
}

function requireUnused(
  mysql: MysqlInstallation,
  installed: readonly MysqlInstallation[],
  users: readonly MysqlUser[],
  directories: ReadonlySet<string>,
): void {
  const processes = [...directories]
    .flatMap((directory) => findByPath(directory))
    .map(({ pid }) => `process ${String(pid)}`);
  const names = usersOf(mysql, installed, users);
  if (names.length > 0 || processes.length > 0) {
    throw new SetupError(
      `MySQL ${mysql.version} is used by ${(names.length > 0 ? names : processes).join(', ')}`,
      'First change their version with `kluster update-cluster`, or delete them.',
    );
  }
  if (installed.length === 1) {
    throw new SetupError(
      `MySQL ${mysql.version} is the only one on this machine`,
      'Install another version first. `kluster uninstall` removes everything.',
    );
  }
}
