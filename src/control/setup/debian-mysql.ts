import { readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { findMysql, ifInstalled } from '../../base/engines/installation/installation.ts';
import { engineMarkFile, type PrivatePrefix } from '../../base/engines/installation/private-prefix.ts';
import { findVersion } from '../../base/engines/installation/engine-installation.ts';
import { moveToBuild, type Offer } from './builds.ts';
import { neededPlugins, serverPrograms } from './mysql-parts.ts';
import { PrivateApt } from './private-apt.ts';
import { findLoader, unpack, type Filling } from './private-prefix.ts';
import { SetupError, progress } from './report.ts';
import { runOrFail } from './run-program.ts';

/** Only this suite of Debian has MySQL 9.x; the releases have MariaDB. */
const suite = 'sid';
const packages = ['mysql-server-core', 'mysql-client-core', 'mysql-router'] as const;
const neededPrograms = [...serverPrograms, 'mysqladmin', 'mysqldump', 'mysqlrouter'];

/** An offer of MySQL, and the way to get it. */
export interface MysqlDelivery {
  readonly offer: Offer;
  /**
   * @param check gets the directory of the files, before agents see them
   * @returns the path of the build
   */
  install(check: (directory: string) => Promise<void>): Promise<string>;
}

/** The only MySQL that Debian has now. */
export async function debianMysql({ engines, temporary }: Filling): Promise<MysqlDelivery> {
  const apt = await PrivateApt.open(join(temporary, 'apt'), [suite]);
  const offer = await apt.offer(packages);
  return {
    offer,
    async install(check) {
      progress(`downloading MySQL from Debian ${suite} (about 90 MB)`);
      await apt.download(packages);
      const prefix = await unpack(await apt.files(), temporary);
      const mark = await describe(prefix);
      await writeFile(join(prefix, engineMarkFile), `${JSON.stringify(mark, undefined, 2)}\n`);
      await check(prefix);
      const { version } = mark;
      // Such as the link to a registered installation that is gone.
      const usual = join(engines, `mysql-${version}`);
      if ((await ifInstalled(findMysql({ directory: usual }))) === undefined)
        await rm(usual, { recursive: true, force: true });
      return moveToBuild(engines, { engine: 'mysql', version }, offer, prefix);
    },
  };
}

/**
 * Finds the directories of the installation and runs mysqld once. Fails if something that Kluster needs is
 * missing.
 */
async function describe(prefix: string): Promise<PrivatePrefix> {
  const layout = await layoutOf(prefix);
  await requireFiles(prefix, layout.programs, neededPrograms);
  await requireFiles(prefix, [layout.plugins], Object.values(neededPlugins));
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
