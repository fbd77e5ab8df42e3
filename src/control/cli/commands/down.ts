import { existsSync } from 'node:fs';
import { opendir, rmdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { Command } from 'commander';
import { readKeys } from '../../../agent/trust/read-keys.ts';
import { shutDownInstances } from '../../../agent/instances/shut-down.ts';
import { hasCode } from '../../../base/core/errors/has-code.ts';
import { errorText } from '../../../base/core/errors/kluster-error.ts';
import { removeTree } from '../../../base/system/file-tree.ts';
import { etcdOf } from '../../leadership/etcd-member.ts';
import type { Home } from '../../manager/home.ts';
import { endProcess } from '../../manager/process-file.ts';
import { homeOf, type CliContext, type GlobalOptions } from '../context.ts';
import { printLine, remark, type Terminal } from '../terminal.ts';
import { removeUnits } from '../service/systemd.ts';
import { serverRoles } from '../service/units.ts';
import { lockHome } from '../up/lock-home.ts';
import { stopServer } from '../up/servers.ts';
import { recordFileOf } from '../../manager/process-file.ts';

interface DownOptions extends GlobalOptions {
  readonly purge?: boolean;
}

/** In ms. */
const etcdGraceMs = 30_000;

/** `kluster down`: stops all servers of this home. `kluster up` starts them again. */
export function addDownCommand(program: Command, context: CliContext): void {
  program
    .command('down')
    .description('Stop this installation on this machine; `up` starts it again')
    .option('--purge', 'also delete all data of this installation, but no backups')
    .action(async (_options: unknown, command: Command) => {
      const options = command.optsWithGlobals<DownOptions>();
      await down(context, homeOf(context, options), options.purge === true);
    });
}

export async function down(context: CliContext, home: Home, purge: boolean): Promise<void> {
  const { terminal, interrupted } = context;
  if (!existsSync(home.runDirectory)) {
    printLine(terminal, `${home.directory} has no installation.`);
    return;
  }
  const lock = await lockHome(home, interrupted);
  try {
    // The manager is stopped first; otherwise it would treat the next stops as failures and start repairs.
    let stopped = 0;
    for (const role of serverRoles.toReversed()) {
      if (await stopServer(context, home, role)) stopped += 1;
    }
    if (purge) await removeUnits(home);
    stopped += await stopEtcd(terminal, home);
    // First the agent's engines, with compute nodes before storage nodes, then the metadata server.
    const localPassword = await localPasswordOf(terminal, home);
    for (const stateDirectory of [home.agentDirectory, home.metadataDirectory]) {
      const report = await shutDownInstances({ stateDirectory, localPassword, remove: purge });
      for (const id of report.stopped) remark(terminal, `${id} stopped`);
      for (const directory of report.foreign)
        remark(terminal, `${directory} does not belong to this installation and was not deleted`);
      stopped += report.stopped.length;
    }
    const keepBackups = purge && (await hasFiles(home.backupDirectory));
    if (purge) await removeHome(home, keepBackups);
    printLine(terminal, downLine(stopped, purge));
    if (keepBackups) printLine(terminal, `The backups are kept in ${home.backupDirectory}`);
  } finally {
    await lock.release();
  }
  if (purge) await removeIfEmpty([home.runDirectory, home.directory]);
}

/** Without it the servers are stopped as well, but not in order. */
async function localPasswordOf(terminal: Terminal, home: Home): Promise<string> {
  if (!existsSync(home.secretFile)) return '';
  try {
    // The address does not matter here.
    return (await readKeys(home.secretFile)).keys.localPassword;
  } catch (error) {
    remark(terminal, errorText(error));
    return '';
  }
}

function downLine(stopped: number, purge: boolean): string {
  const what = stopped === 0 ? 'Kluster was already down' : 'Kluster is down';
  return purge ? `${what}, and its data are deleted.` : `${what}. Its data are kept.`;
}

/** The etcd process of this manager, if there are several managers. */
async function stopEtcd(terminal: Terminal, home: Home): Promise<number> {
  const running = etcdOf(home.etcdDirectory);
  if (running === undefined) return 0;
  await endProcess(running, etcdGraceMs);
  remark(terminal, 'etcd stopped');
  return 1;
}

/**
 * Deletes only files that this program has created, in case the home is set to a wrong directory by mistake.
 */
async function removeHome(home: Home, keepBackups: boolean): Promise<void> {
  const parts = [
    home.metadataDirectory,
    home.agentDirectory,
    home.dataDirectory,
    home.secretsDirectory,
    home.managersDirectory,
    home.logDirectory,
    dirname(home.targetsFile),
    ...(keepBackups ? [] : [home.backupDirectory]),
    home.configFile,
    ...[home.managerPidFile, home.agentPidFile].flatMap((file) => [file, recordFileOf(file)]),
  ];
  for (const part of parts) await removeTree(part);
}

async function hasFiles(directory: string): Promise<boolean> {
  try {
    for await (const entry of await opendir(directory, { recursive: true })) if (entry.isFile()) return true;
  } catch (error) {
    if (!hasCode(error, 'ENOENT')) throw error;
  }
  return false;
}

async function removeIfEmpty(directories: readonly string[]): Promise<void> {
  for (const directory of directories) {
    try {
      await rmdir(directory);
    } catch (error) {
      // The directory has other files, or its parent belongs to another user.
      const expected = ['ENOTEMPTY', 'ENOENT', 'EBUSY', 'EACCES', 'EPERM'];
      if (!hasCode(error, ...expected)) throw error;
    }
  }
}
