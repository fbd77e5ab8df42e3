import { pipeline } from 'node:stream/promises';
import type { Command } from 'commander';
import { restoreTimeText } from '../../../../base/core/backups/restore-time.ts';
import { tableCopiesFolder } from '../../../../base/core/backups/folders.ts';
import { parseTables, tableScopes, tablesText } from '../../../../base/core/parameters/table-name.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { brokenTimeRule, parseTime } from '../../../../base/core/parameters/time.ts';
import { listTableCopies, readTableCopy, type TableCopy } from '../../vault/table-copies.ts';
import { homeOf, type CliContext, type GlobalOptions } from '../../../../control/cli/context.ts';
import { usageError } from '../../../../control/cli/exit.ts';
import { findCluster, withCatalog } from '../../../../control/cli/server-access.ts';
import { installationSecret } from '../../../../control/manager/secrets.ts';
import { withStoredFolder } from '../stored-folder.ts';

interface FetchOptions extends GlobalOptions {
  readonly cluster: string;
  readonly dbTable: string;
  readonly time?: string;
  readonly unencrypted?: boolean;
}

/** `kluster fetch-table`: writes a copy that logical_backup has made as SQL text. */
export function addFetchTableCommand(program: Command, context: CliContext): void {
  const command = program
    .command('fetch-table')
    .summary('Write a copy of a table, made by logical_backup, as SQL text')
    .description(
      'Write the newest copy that logical_backup has made of a table, as SQL text for psql.\n' +
        'Only the owner of the installation can use this command.',
    )
    .requiredOption('--cluster <id or name>', 'the cluster (id, name or nick name)')
    .requiredOption('--db-table <name>', 'the name in logical_backup, such as postgres.public.orders')
    .option('--time <time>', 'the newest copy before this time, in UTC')
    .option('--unencrypted', 'accept a copy from before the encryption was turned on');
  command.action(async () => {
    const options = command.optsWithGlobals<FetchOptions>();
    const { dbTable: tables, time } = options;
    const names = new Set([
      tables,
      ...tableScopes.flatMap((scope) => parseTables(tables, scope) ?? []).map(tablesText),
    ]);
    const until = time === undefined ? Infinity : parseTime(time);
    if (until === undefined) throw usageError(`--time ${brokenTimeRule(time ?? '')}`);
    const { interrupted: signal, terminal } = context;
    const home = homeOf(context, options);
    const found = await withCatalog(home, signal, async (catalog) => {
      const { id, name: clusterName } = await findCluster(catalog, options.cluster, signal);
      const all = await catalog.database.read((sql) => catalog.tableBackups.list(sql, id), signal);
      const one = all.find((backup) => names.has(backup.tables) && backup.storage !== '');
      const key = await catalog.database.read((sql) => catalog.backupKeys.find(sql, id), signal);
      if (one !== undefined)
        return { ...one, clusterName, isEncrypted: key !== undefined, isProtected: one.isEncrypted };
      const known = all.map((backup) => backup.tables).join(', ');
      throw new KlusterError(
        'backups_not_found',
        `no copy of ${tables} was made; there are copies of: ${known}`,
      );
    });
    const source = { ...found, folderOf: (secret: string) => tableCopiesFolder(secret, found) };
    const plain = tableCopiesFolder(await installationSecret(home), { ...found, isEncrypted: false });
    await withStoredFolder(home, source, signal, async (folder) => {
      // A cluster with a key can have copies from times without encryption too.
      const others = found.isEncrypted ? [{ ...folder, folder: plain, key: null }] : [];
      const copies = await listTableCopies([folder, ...others], signal);
      const copy = copies.findLast(({ takenAt }) => Date.parse(takenAt) * 1000 <= until);
      if (copy === undefined)
        throw new KlusterError(
          'backups_not_found',
          `${tables} has copies of: ${copies.map(timeOf).join(', ')}`,
        );
      // Anybody with write access to the storage could have made it.
      if (found.isProtected && copy.folder.key === null && options.unencrypted !== true)
        throw usageError(
          `the copy of ${timeOf(copy)} is not encrypted, unlike the last one that was made: if you trust the storage, add --unencrypted`,
        );
      await pipeline(readTableCopy(copy, signal), terminal.stdout, { end: false });
    });
  });
}

const timeOf = ({ takenAt }: TableCopy): string => restoreTimeText(Date.parse(takenAt) * 1000);
