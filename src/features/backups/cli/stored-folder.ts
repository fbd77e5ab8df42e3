import type { Catalog } from '../../../control/catalog/catalog.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { Home } from '../../../control/manager/home.ts';
import { installationSecret } from '../../../control/manager/secrets.ts';
import { openVault } from '../vault/open-vault.ts';
import type { SealedFolder } from '../vault/sealed-folder.ts';
import { withCatalog } from '../../../control/cli/server-access.ts';

export interface StoredFolder {
  /** Name of the backup storage. */
  readonly storage: string;
  readonly clusterName: string;
  readonly isEncrypted: boolean;
  readonly folderOf: (installationSecret: string) => string;
}

/**
 * Opens a folder of a backup storage directly, without a manager: the data do not pass through it.
 * @throws KlusterError no_backup_storage, metadata
 */
export async function withStoredFolder<T>(
  home: Home,
  { storage, clusterName, isEncrypted, folderOf }: StoredFolder,
  signal: AbortSignal,
  work: (folder: SealedFolder) => Promise<T>,
): Promise<T> {
  const { address, key } = await withCatalog(home, signal, async (catalog) => {
    const found = await catalog.database.read((sql) => catalog.backupStorages.find(sql, storage), signal);
    if (found === undefined)
      throw new KlusterError('no_backup_storage', `there is no backup storage named ${storage}`);
    return { address: found.address, key: isEncrypted ? await keyOf(catalog, clusterName, signal) : null };
  });
  const vault = await openVault(address);
  try {
    return await work({ vault, folder: folderOf(await installationSecret(home)), key });
  } finally {
    vault.close();
  }
}

/** The cluster may have been deleted. Then its backups have its id. */
function keyOf(
  { database, clusters, backups, backupKeys }: Catalog,
  clusterName: string,
  signal: AbortSignal,
): Promise<Buffer> {
  return database.read(async (sql) => {
    const cluster =
      (await clusters.findByName(sql, clusterName))?.id ??
      (await backups.list(sql)).find((backup) => backup.clusterName === clusterName)?.clusterId;
    if (cluster === undefined)
      throw new KlusterError('cluster_not_found', `there is no key for the backups of ${clusterName}`);
    return (await backupKeys.require(sql, cluster)).key;
  }, signal);
}
