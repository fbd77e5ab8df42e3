import { access, readdir, readlink, rename, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { findMysql, ifInstalled, type MysqlInstallation } from '../engines/installation/installation.ts';
import { engineMarkFile, type PrivatePrefix } from '../engines/installation/private-prefix.ts';
import { findVersion } from '../engines/installation/engine-installation.ts';
import { PrivateApt } from './private-apt.ts';
import { findLoader, flush, pointTo, unpack, whileFilling } from './private-prefix.ts';
import { SetupError, progress } from './report.ts';
import { runOrFail } from './run-program.ts';

/** Only this suite of Debian has MySQL 9.x; the releases have MariaDB. */
const suite = 'sid';
const packages = ['mysql-server-core', 'mysql-client-core', 'mysql-router'];
const neededPrograms = ['mysqld', 'mysql', 'mysqladmin', 'mysqlbinlog', 'mysqldump', 'mysqlrouter'];
const neededPlugins = ['group_replication.so', 'mysql_clone.so', 'semisync_source.so', 'semisync_replica.so'];
/** 70 MB of packages and 450 MB of files, rounded up. */
const neededBytes = 800 * 1024 * 1024;

/** The MySQL that agents use, or undefined if there is none. */
export const presentMysql = (): Promise<MysqlInstallation | undefined> => ifInstalled(findMysql());

/** Installs MySQL into a private prefix below `engines`, unless a usable one exists. */
export async function installMysql(engines: string): Promise<MysqlInstallation> {
  const present = await presentMysql();
  if (present !== undefined) return present;
  return whileFilling({ engine: 'MySQL', engines, neededBytes }, async (temporary) => {
    const meanwhile = await presentMysql();
    if (meanwhile !== undefined) return meanwhile;
    await activate(engines, await fill(temporary));
    return findMysql({ directory: join(engines, 'mysql') });
  });
}

/**
 * Creates a complete prefix in a temporary directory.
 * @returns its path
 */
async function fill(temporary: string): Promise<string> {
  progress(`downloading MySQL from Debian ${suite} (about 90 MB)`);
  const apt = await PrivateApt.open(join(temporary, 'apt'), [suite]);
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
    'Install MySQL 8.4 or newer yourself below /usr/local/mysql, and report this.',
  );
}

/** Moves a complete prefix to its final place and updates the link `mysql`, with one rename each. */
async function activate(engines: string, prefix: string): Promise<void> {
  const { version } = await findMysql({ directory: prefix });
  const target = join(engines, `mysql-${version}`);
  // A prefix without its mark is incomplete.
  const complete = await access(join(target, engineMarkFile)).then(
    () => true,
    () => false,
  );
  if (!complete) {
    await rm(target, { recursive: true, force: true });
    await rename(prefix, target);
  }
  const link = join(engines, 'mysql');
  await pointTo(target, link, dirname(prefix));
  progress(`installed MySQL ${version} in ${target} (${link} -> ${await readlink(link)})`);
}
