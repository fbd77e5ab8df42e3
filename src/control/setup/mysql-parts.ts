import { readdir } from 'node:fs/promises';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import type { MysqlInstallation } from '../../base/engines/installation/installation.ts';
import { SetupError } from './report.ts';

/** What Kluster needs of a MySQL. */

export const serverPrograms = ['mysqld', 'mysql', 'mysqlbinlog', 'innochecksum'];
/** The file of each plugin. */
export const neededPlugins = {
  group_replication: 'group_replication.so',
  clone: 'mysql_clone.so',
  rpl_semi_sync_source: 'semisync_source.so',
  rpl_semi_sync_replica: 'semisync_replica.so',
};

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
    ...Object.values(neededPlugins).filter((name) => !plugins.includes(name)),
  ];
  if (missing.length === 0) return;
  throw new SetupError(
    `MySQL in ${directory} lacks ${missing.join(', ')}`,
    'Install its server, its client programs and its plugins.',
  );
}
