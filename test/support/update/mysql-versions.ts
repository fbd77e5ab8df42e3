import { rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { mysqlOfTests, olderVersions } from '../../../scripts/setup/older-mysql.ts';
import type { MysqlInstallation } from '../../../src/engines/installation/installation.ts';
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
