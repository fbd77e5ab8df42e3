import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { EngineUser, MysqlInstallation } from '../installation/installation.ts';
import { removeFiles } from '../../system/plain-file.ts';
import { runProgram } from '../../system/run-program.ts';
import type { Template } from '../template.ts';

/** Increase it when the template changes, so that old ones are not used any more. */
const revision = 1;

/** mysqld creates this directory for its redo log below `innodb_log_group_home_dir`. */
export const redoDirectory = '#innodb_redo';

/**
 * An initialized data directory with system tables, a root account without password that only the local
 * socket accepts, and TLS certificates. The certificates are created once per machine, because RSA keys take
 * longer than the rest of a start. They only encrypt and do not identify a server, so all nodes of a machine
 * can share them.
 */
export function mysqlTemplate(installation: MysqlInstallation, user: EngineUser): Template {
  return {
    name: `mysql-${installation.version}-${String(revision)}`,
    async build(directory, signal) {
      const { file, args } = installation.command('mysqld', [
        '--no-defaults',
        '--initialize-insecure',
        `--datadir=${directory}`,
        `--basedir=${installation.basedir}`,
        `--plugin-dir=${installation.pluginDirectory}`,
        `--lc-messages-dir=${installation.messagesDirectory}`,
        '--secure-file-priv=NULL',
        '--skip-log-bin',
        '--mysqlx=OFF',
        '--character-set-server=utf8mb4',
        '--collation-server=utf8mb4_0900_bin',
        // Small, because every node copies the redo log and enlarges it at its first start.
        '--innodb-redo-log-capacity=8M',
      ]);
      const deadlineMs = 150_000;
      await runProgram('mysqld --initialize', { file, args, user, cwd: directory, signal, deadlineMs });
      await dropPersonalFiles(directory);
    },
  };
}

/**
 * `auto.cnf` has the UUID of the server, which must be unique. The server creates missing redo files again.
 */
async function dropPersonalFiles(directory: string): Promise<void> {
  const redo = join(directory, redoDirectory);
  const spare = (await readdir(redo)).filter((name) => name.endsWith('_tmp'));
  await removeFiles([join(directory, 'auto.cnf'), ...spare.map((name) => join(redo, name))]);
}
