import type { BackupStorage } from '../../../control/catalog/backups/backup-storages.ts';
import type { Backup } from '../../../control/catalog/backups/backups.ts';
import { jobsUnderLock } from '../../../control/catalog/jobs.ts';
import type { Sql } from '../../../control/catalog/database/sql.ts';
import { runOnce } from '../../../base/client/agent-operation.ts';
import { descriptionFolder } from '../../../base/core/backups/folders.ts';
import { leftBackups } from '../../../base/core/backups/retention.ts';
import { installationName } from '../../../base/core/trust/seal.ts';
import { backupLock } from '../../../base/core/backups/lock.ts';
import type { Services } from '../../../control/jobs/services.ts';
import { missingImages } from '../missions/backup-storage/missing-images.ts';
import { describeBackups } from '../missions/backup/describe.ts';

/**
 * Deletes backups that are no longer needed. The files are deleted before the record, so that no unknown
 * files remain.
 */
export async function removeOldBackups(services: Services, signal: AbortSignal): Promise<void> {
  const { database, clusters } = services.catalog;
  const { all, names } = await database.read(
    async (sql) => ({
      all: await withDays(services, sql),
      names: new Set((await clusters.list(sql)).map(({ name }) => name)),
    }),
    signal,
  );
  const left = leftBackups(all, names, new Date());
  const failures: unknown[] = [];
  for (const clusterName of new Set(left.map((backup) => backup.clusterName))) {
    const old = left.filter((backup) => backup.clusterName === clusterName);
    // A job may be reading these files, or storing others in the same folders. The next call removes them.
    if (await database.read((sql) => areInUse(services, sql, old), signal)) continue;
    const kept = all.filter((backup) => backup.clusterName === clusterName && !old.includes(backup));
    // One broken storage must not let the others fill up.
    await removeBackups(services, { clusterName, old, kept }, signal).catch((error: unknown) =>
      failures.push(error),
    );
    signal.throwIfAborted();
  }
  if (failures.length > 0) throw failures[0];
}

async function removeBackups(services: Services, removal: Removal, signal: AbortSignal): Promise<void> {
  const { database, backups, backupKeys, backupRetentions } = services.catalog;
  const { clusterName, old, kept } = removal;
  if (kept.length > 0) await describeBackups({ services, signal }, kept);
  await removeFiles(services, removal, signal);
  await database.write(async (sql) => {
    for (const backup of old) await backups.remove(sql, backup);
    const [first] = old;
    if (kept.length > 0 || first === undefined) return;
    await backupKeys.remove(sql, first.clusterId);
    await backupRetentions.remove(sql, first.clusterId);
  }, signal);
  services.logger.info({ cluster: clusterName, backups: old.length }, 'old backups were removed');
}

async function withDays(
  { catalog: { backups, backupRetentions } }: Services,
  sql: Sql,
): Promise<readonly (Backup & { readonly days: number })[]> {
  const all = [];
  for (const backup of await backups.list(sql))
    all.push({ ...backup, days: (await backupRetentions.of(sql, backup.clusterId)).days });
  return all;
}

async function areInUse({ catalog }: Services, sql: Sql, [first]: readonly Backup[]): Promise<boolean> {
  if (first === undefined) return false;
  const id = first.clusterId;
  const jobs = await jobsUnderLock(sql, backupLock(id));
  return jobs.length > 0 || (await catalog.backups.beingRestored(sql)).has(id);
}

interface Removal {
  readonly clusterName: string;
  readonly old: readonly Backup[];
  /** The remaining backups of the cluster. */
  readonly kept: readonly Backup[];
}

async function removeFiles(
  services: Services,
  { clusterName, old, kept }: Removal,
  signal: AbortSignal,
): Promise<void> {
  const { catalog, installationSecret: secret, metadata } = services;
  const own = `${installationName(secret)}/${clusterName}`;
  const places = await catalog.database.read((sql) => allPlaces(services, sql), signal);
  for (const { name, address } of places) {
    const expired = old.filter(({ storage }) => storage === name);
    // Another storage may hold a copy that an operator has made.
    if (expired.length === 0) continue;
    // One place can have several names and addresses, so its files decide.
    const elsewhere = kept.filter(({ storage }) => storage !== name);
    const missing = await missingImages(services, address, elsewhere, signal);
    const needed = foldersOf(
      kept.filter(
        ({ storage, images }) => storage === name || images.some(({ image }) => !missing.has(image)),
      ),
    );
    // The first folder of the metadata is shared with other clusters.
    const series = [...foldersOf(expired)].filter(
      (folder) => folder.startsWith(`${own}/`) && !needed.has(folder),
    );
    const folders = [
      // Copies of tables and old data of nodes stay until the last backup goes.
      ...(kept.length === 0 ? [own] : series),
      ...(needed.size === 0 ? [descriptionFolder(services, clusterName)] : []),
    ];
    const sealedAddress = metadata.operations.seal('vault-address', JSON.stringify(address));
    const order = { name: 'remove-backups', kind: 'remove-backups', request: { sealedAddress, folders } };
    await runOnce(metadata.operations, order, signal);
  }
}

async function allPlaces(
  { catalog: { backupStorages } }: Services,
  sql: Sql,
): Promise<readonly BackupStorage[]> {
  const places = [];
  for (const { name } of await backupStorages.list(sql)) places.push(await backupStorages.find(sql, name));
  return places.filter((place) => place !== undefined);
}

const foldersOf = (backups: readonly Backup[]): ReadonlySet<string> =>
  new Set(backups.flatMap(({ images }) => images.map(({ folder }) => folder)));
