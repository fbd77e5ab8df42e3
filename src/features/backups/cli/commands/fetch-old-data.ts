import { mkdir } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { Command } from 'commander';
import { oldDataFolder, oldDataImage, parseOldDataName } from '../../core/old-data.ts';
import { shellWords } from '../../../../base/core/shell-words.ts';
import { flushTree } from '../../../../base/system/file-tree.ts';
import { findEachMysql, type MysqlInstallation } from '../../../../base/engines/installation/installation.ts';
import { installationForCopy } from '../../../../base/engines/installation/pinned-mysql.ts';
import { readHomeConfig } from '../../../../control/manager/home-config.ts';
import { fetchImage } from '../../vault/image/fetch-image.ts';
import { ImageStore } from '../../vault/image/image-store.ts';
import { withStoredFolder } from '../stored-folder.ts';
import { homeOf, type CliContext, type GlobalOptions } from '../../../../control/cli/context.ts';
import { usageError } from '../../../../control/cli/exit.ts';
import { printLine } from '../../../../control/cli/terminal.ts';

interface FetchOptions extends GlobalOptions {
  readonly storage: string;
  readonly backup: string;
  readonly directory: string;
}

/** `kluster fetch-old-data`: the way back for data that rebuild_node has stored before it deleted them. */
export function addFetchOldDataCommand(program: Command, context: CliContext): void {
  const command = program
    .command('fetch-old-data')
    .summary('Get the old data of a rebuilt storage node from a backup storage')
    .description(
      'Get the old data of a storage node, which rebuild_node has stored because of need_backup.\n' +
        'Only the owner of the installation can use this command.',
    )
    .requiredOption('--storage <name>', 'the backup storage, from the result of the job')
    .requiredOption('--backup <name>', 'the name of the copy, from the result of the job')
    .requiredOption('--directory <path>', 'a new directory for the data');
  command.action(async () => {
    const options = command.optsWithGlobals<FetchOptions>();
    const { storage, backup } = options;
    const old = parseOldDataName(backup);
    if (old === undefined)
      throw usageError(`--backup must be a name such as cluster_1795475430_000001/old-data/job12-node3`);
    const home = homeOf(context, options);
    const directory = resolve(options.directory);
    const { interrupted: signal, terminal } = context;
    const source = {
      storage,
      clusterName: old.clusterName,
      isEncrypted: old.isEncrypted,
      folderOf: (secret: string) => oldDataFolder(secret, old),
    };
    const { version } = await withStoredFolder(home, source, signal, async (place) => {
      await mkdir(directory, { mode: 0o700 });
      await fetchImage(place, { id: oldDataImage, directory, report: () => undefined }, signal);
      await flushTree(directory);
      return new ImageStore(place).manifest(oldDataImage, signal);
    });
    const { mysqlDirectory } = (await readHomeConfig(home)) ?? {};
    const installed = await findEachMysql(mysqlDirectory === undefined ? {} : { directory: mysqlDirectory });
    const mysql = installationForCopy(version, installed, version);
    const { file, args } = mysql.command('mysqld', readingOptions(mysql, directory));
    printLine(terminal, `The data are in ${directory}. To read them, start a server that has no network:`);
    printLine(terminal, shellWords([file, ...args]));
  });
}

/** A server that only shows the data: it serves this machine alone, and does not continue replication. */
const readingOptions = (
  { basedir, pluginDirectory, messagesDirectory }: MysqlInstallation,
  directory: string,
): readonly string[] => [
  '--no-defaults',
  ...(process.getuid?.() === 0 ? ['--user=root'] : []),
  `--basedir=${basedir}`,
  `--plugin-dir=${pluginDirectory}`,
  `--lc-messages-dir=${messagesDirectory}`,
  `--datadir=${directory}`,
  `--socket=${directory}/mysqld.sock`,
  '--secure-file-priv=NULL',
  '--skip-networking',
  '--mysqlx=OFF',
  '--skip-grant-tables',
  '--skip-log-bin',
  '--skip-replica-start',
  '--loose-group-replication-start-on-boot=OFF',
  '--event-scheduler=OFF',
  '--super-read-only',
];
