import { mkdir, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { mysqlOfTests, olderVersions } from '../../../scripts/setup/older-mysql.ts';
import { packagesFile } from '../../../src/base/engines/installation/builds.ts';
import type { MysqlInstallation } from '../../../src/base/engines/installation/installation.ts';
import { mysqlIn } from '../../../src/base/engines/installation/mysql-installation.ts';
import { engineMarkFile } from '../../../src/base/engines/installation/private-prefix.ts';
import { ownDirectory } from '../scratch.ts';

/** Two patch releases of MySQL 8.4, only for long tests. `findMysql()` gives the newest version. */
export const olderMysql = (): Promise<MysqlInstallation> => mysqlOfTests(olderVersions.older);
export const oldestMysql = (): Promise<MysqlInstallation> => mysqlOfTests(olderVersions.oldest);

/** The versions of MySQL that some machines of a test have. */
export interface MysqlChoice {
  /** For `mysql` in the layout of an installation. */
  readonly directory: string;
  /** As if setup had installed it. */
  add(installation: MysqlInstallation): Promise<void>;
  remove(installation: MysqlInstallation): Promise<void>;
}

export async function mysqlChoice(installations: readonly MysqlInstallation[]): Promise<MysqlChoice> {
  const directory = await ownDirectory();
  const linkOf = ({ version }: MysqlInstallation): string => join(directory, `mysql-${version}`);
  const choice: MysqlChoice = {
    directory,
    add: (installation) => symlink(installation.directory, linkOf(installation)),
    remove: (installation) => rm(linkOf(installation)),
  };
  for (const installation of installations) await choice.add(installation);
  return choice;
}

/**
 * A second build of a version in the directory of a `MysqlChoice`, as if setup had brought newer libraries.
 * @returns its path
 */
export async function addMysqlBuild(directory: string, version: string): Promise<string> {
  const first = join(directory, `mysql-${version}`);
  const second = `${first}-build2`;
  await mkdir(second);
  for (const name of (await readdir(first)).filter((one) => one !== packagesFile))
    await symlink(join(first, name), join(second, name));
  await writeFile(join(second, packagesFile), '{}');
  return second;
}

/** Of the same length, so that it fits into the program. */
export const otherPatchNumber = (version: string): string =>
  version.replace(/\d$/, (digit) => (digit === '9' ? '8' : String(Number(digit) + 1)));

/**
 * The same MySQL with another patch number, because Debian offers only one release at a time. Its servers report this number.
 * `long/update` updates between real releases.
 */
export async function renumberedMysql(original: MysqlInstallation): Promise<MysqlInstallation> {
  const version = otherPatchNumber(original.version);
  const mirror = async (from: string, to: string): Promise<void> => {
    await mkdir(to, { recursive: true });
    for (const name of await readdir(from)) {
      const [source, target] = [join(from, name), join(to, name)];
      if (['usr', 'bin', 'sbin'].includes(name)) await mirror(source, target);
      else if (['mysqld', engineMarkFile].includes(name)) {
        const content = (await readFile(source, 'latin1')).replaceAll(original.version, version);
        await writeFile(target, content, { encoding: 'latin1', mode: 0o755 });
      } else await symlink(source, target);
    }
  };
  const directory = await ownDirectory();
  await mirror(original.directory, directory);
  return mysqlIn(directory);
}
