import { readdir, rename, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { matchesVersion } from '../../base/core/versions/version-order.ts';
import {
  findEachMysql,
  findMysql,
  ifInstalled,
  type MysqlInstallation,
} from '../../base/engines/installation/installation.ts';
import { engineMarkFile, type PrivatePrefix } from '../../base/engines/installation/private-prefix.ts';
import { findVersion } from '../../base/engines/installation/engine-installation.ts';
import { PrivateApt } from './private-apt.ts';
import { findLoader, flush, pointTo, unpack, whileFilling } from './private-prefix.ts';
import { SetupError, progress } from './report.ts';
import { runOrFail } from './run-program.ts';

/** Only this suite of Debian has MySQL 9.x; the releases have MariaDB. */
const suite = 'sid';
const serverPackage = 'mysql-server-core';
const packages = [serverPackage, 'mysql-client-core', 'mysql-router'];
const serverPrograms = ['mysqld', 'mysql', 'mysqlbinlog', 'innochecksum'];
const neededPrograms = [...serverPrograms, 'mysqladmin', 'mysqldump', 'mysqlrouter'];
const neededPlugins = ['group_replication.so', 'mysql_clone.so', 'semisync_source.so', 'semisync_replica.so'];
/** 70 MB of packages and 450 MB of files, rounded up. */
const neededBytes = 800 * 1024 * 1024;

/** The MySQL that new servers get, or undefined if there is none. */
export const presentMysql = (): Promise<MysqlInstallation | undefined> => ifInstalled(findMysql());

/** `any`: every usable version is enough. `offered`: the one that Debian has now. */
type MysqlWish = 'any' | 'offered' | { readonly version: string };

async function present(wish: MysqlWish): Promise<MysqlInstallation | undefined> {
  if (wish === 'offered') return undefined;
  return (await findEachMysql()).find(
    ({ version }) => wish === 'any' || matchesVersion(version, wish.version),
  );
}

/** Installs MySQL into a private prefix below `engines`, unless the machine has it. Other versions stay as they are. */
export async function installMysql(engines: string, wish: MysqlWish): Promise<MysqlInstallation> {
  const before = await present(wish);
  if (before !== undefined) return before;
  return whileFilling({ engine: 'MySQL', engines, neededBytes }, async (temporary) => {
    const meanwhile = await present(wish);
    if (meanwhile !== undefined) return meanwhile;
    const apt = await PrivateApt.open(join(temporary, 'apt'), [suite]);
    const version = await apt.offeredVersion(serverPackage);
    if (version === undefined) throw incomplete(`there is no ${serverPackage}`);
    if (typeof wish !== 'string' && !matchesVersion(version, wish.version))
      throw notOffered(wish.version, version, engines);
    return (await present({ version })) ?? activate(engines, await fill(apt, temporary));
  });
}

function notOffered(wanted: string, offered: string, engines: string): SetupError {
  return new SetupError(
    `Debian ${suite} has MySQL ${offered}, not ${wanted}`,
    `Copy its directory from ${engines} of a machine that has it (cp -a, rsync -a), or unpack Oracle's tarball of ${wanted} below /opt. ` +
      'Then run `kluster setup --mysql-from DIRECTORY`.',
  );
}

/**
 * Checks an installation that is not from Debian. MySQL Router is optional there.
 * @throws SetupError
 */
export async function requireComplete(mysql: MysqlInstallation): Promise<void> {
  const { pluginDirectory, directory } = mysql;
  const plugins = await readdir(pluginDirectory);
  const lacks = (program: string): boolean => {
    try {
      mysql.command(program, []);
      return false;
    } catch (error) {
      if (error instanceof KlusterError) return true;
      throw error;
    }
  };
  const missing = [
    ...serverPrograms.filter(lacks),
    ...neededPlugins.filter((name) => !plugins.includes(name)),
  ];
  if (missing.length === 0) return;
  throw new SetupError(
    `MySQL in ${directory} lacks ${missing.join(', ')}`,
    'Install its server, its client programs and its plugins.',
  );
}

/**
 * Creates a complete prefix in a temporary directory.
 * @returns its path
 */
async function fill(apt: PrivateApt, temporary: string): Promise<string> {
  progress(`downloading MySQL from Debian ${suite} (about 90 MB)`);
  await apt.download(packages);
  const prefix = await unpack(await apt.files(), temporary);
  const mark = await describe(prefix);
  await flush(prefix);
  await writeFile(join(prefix, engineMarkFile), `${JSON.stringify(mark, undefined, 2)}\n`, { flush: true });
  return prefix;
}

/**
 * Finds the directories of the installation and runs mysqld once. Fails if something that Kluster needs is
 * missing.
 */
async function describe(prefix: string): Promise<PrivatePrefix> {
  const layout = await layoutOf(prefix);
  await requireFiles(prefix, layout.programs, neededPrograms);
  await requireFiles(prefix, [layout.plugins], neededPlugins);
  const libraries = layout.libraries.map((path) => join(prefix, path)).join(':');
  const mysqld = join(prefix, 'usr/sbin/mysqld');
  const loader = join(prefix, layout.loader);
  const printed = await runOrFail(
    [loader, '--library-path', libraries, mysqld, '--no-defaults', '--version'],
    'This is a fault of setup or of the packages; report it.',
  );
  const version = findVersion(printed, 'Ver ');
  if (version === undefined) throw incomplete(`mysqld says "${printed.trim()}"`);
  return { engine: 'mysql', version, layout };
}

async function layoutOf(prefix: string): Promise<PrivatePrefix['layout']> {
  const found = await findLoader(prefix);
  if (found === undefined) throw incomplete('they bring no dynamic loader');
  return {
    loader: found.loader,
    libraries: [found.libraries, 'usr/lib/mysql-router'],
    programs: ['usr/sbin', 'usr/bin'],
    basedir: 'usr',
    plugins: 'usr/lib/mysql/plugin',
    messages: 'usr/share/mysql',
  };
}

async function requireFiles(
  prefix: string,
  directories: readonly string[],
  wanted: readonly string[],
): Promise<void> {
  const lists = await Promise.all(
    directories.map((directory) => readdir(join(prefix, directory)).catch(() => [])),
  );
  const missing = wanted.filter((name) => !lists.flat().includes(name));
  if (missing.length > 0) throw incomplete(`they lack ${missing.join(', ')}`);
}

function incomplete(why: string): SetupError {
  return new SetupError(
    `the MySQL packages of Debian ${suite} are not as expected: ${why}`,
    'Install MySQL 8.4 or newer yourself, run `kluster setup --mysql-from DIRECTORY`, and report this.',
  );
}

/** The name of a version. A link of an earlier registration may have it, if that installation was updated in its place. */
export async function placeFor(engines: string, version: string): Promise<string> {
  const place = join(engines, `mysql-${version}`);
  const there = await ifInstalled(findMysql({ directory: place }));
  return there === undefined || there.version === version ? place : `${place}.${String(Date.now())}`;
}

/**
 * Moves a complete prefix to its final place with one rename. The link `mysql` stays with the first version: agents of
 * earlier versions of Kluster start every server through it.
 */
async function activate(engines: string, prefix: string): Promise<MysqlInstallation> {
  const { version } = await findMysql({ directory: prefix });
  const target = await placeFor(engines, version);
  const isFirst = (await presentMysql()) === undefined;
  if ((await ifInstalled(findMysql({ directory: target }))) === undefined) {
    await rm(target, { recursive: true, force: true });
    await rename(prefix, target);
  }
  if (isFirst) await pointTo(target, join(engines, 'mysql'), dirname(prefix));
  progress(`installed MySQL ${version} in ${target}`);
  return findMysql({ directory: target });
}
