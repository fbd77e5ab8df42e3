import { chown, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { errorText } from '../../base/core/errors/kluster-error.ts';
import { mysqlIn } from '../../base/engines/installation/mysql-installation.ts';
import { mysqlTemplate } from '../../base/engines/mysql/template.ts';
import { engineUser } from '../../base/system/engine-user.ts';
import { runProgram } from '../../base/system/run-program.ts';
import { neededPlugins } from './mysql-parts.ts';
import { SetupError, progress } from './report.ts';

const deadlineMs = 300_000;

/**
 * Starts a server without a network on new data below `temporary`. A build that replaces another one must pass this, because
 * every server takes it at its next start, also after a crash.
 * @throws SetupError
 */
export async function tryMysql(build: string, temporary: string): Promise<void> {
  const [mysql, user] = [await mysqlIn(build), await engineUser()];
  progress(`trying the new build of MySQL ${mysql.version}`);
  const [data, script] = [join(temporary, 'trial'), join(temporary, 'trial.sql')];
  await mkdir(data);
  // Unlike an option, these statements fail if a plugin cannot be loaded.
  const statements = Object.entries(neededPlugins).map(
    ([name, file]) => `INSTALL PLUGIN ${name} SONAME '${file}';`,
  );
  await writeFile(script, [...statements, 'SHUTDOWN;', ''].join('\n'));
  for (const path of [data, script]) await chown(path, user.uid, -1);
  const command = mysql.command('mysqld', [
    '--no-defaults',
    `--datadir=${data}`,
    `--basedir=${mysql.basedir}`,
    `--plugin-dir=${mysql.pluginDirectory}`,
    `--lc-messages-dir=${mysql.messagesDirectory}`,
    `--init-file=${script}`,
    // Relative to the data, because the path of a socket must be short.
    '--socket=trial.sock',
    '--skip-networking',
    '--mysqlx=OFF',
    '--secure-file-priv=NULL',
    '--innodb-use-native-aio=OFF',
    '--innodb-redo-log-capacity=8M',
  ]);
  const signal = AbortSignal.timeout(deadlineMs);
  try {
    await mysqlTemplate(mysql, user).build(data, signal);
    await runProgram('mysqld', { ...command, user, cwd: data, signal, deadlineMs });
  } catch (error) {
    throw new SetupError(
      `the new build of MySQL ${mysql.version} does not start: ${errorText(error)}`,
      'Servers keep their present build. Run `kluster setup --update` again when the source has newer packages.',
      error,
    );
  }
}
