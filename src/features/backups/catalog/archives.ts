import { createHash } from 'node:crypto';
import { folderOf, metadataFolder } from '../../../base/core/backups/folders.ts';
import type { ShardId, ClusterId } from '../../../base/core/ids.ts';
import type { BackupStorage } from '../../../control/catalog/backups/backup-storages.ts';
import type { Catalog } from '../../../control/catalog/catalog.ts';
import type { Sql } from '../../../control/catalog/database/sql.ts';

interface Installation {
  readonly catalog: Catalog;
  readonly installationSecret: string;
}

/** The binary logs of one shard and their place in the backup storage. */
export interface Archive {
  /** Null for the metadata cluster. */
  readonly shard: ShardId | null;
  readonly cluster: ClusterId | null;
  readonly folder: string;
  readonly storage: BackupStorage;
  /** Encryption key; null without encryption. */
  readonly key: Buffer | null;
}

/** Agents accept no longer keys. */
const longestKey = 150;

/** Key of the agent's archive operation; the same on every node, and another one for every storage. */
export function archiveKey({ folder, storage: { name } }: ArchivePlace): string {
  const begin = `archive-${folder.replaceAll('/', '.')}-`;
  const isPlain = /^[\w.-]+$/.test(name) && begin.length + name.length <= longestKey;
  return begin + (isPlain ? name : createHash('sha256').update(name).digest('hex').slice(0, 32));
}

interface ArchivePlace {
  readonly folder: string;
  readonly storage: Pick<BackupStorage, 'name'>;
}

/**
 * The archives of every shard of all clusters with a backup, and of the metadata cluster. With the logs, a
 * backup can be restored to later times.
 */
export async function archivesOf(installation: Installation, sql: Sql): Promise<readonly Archive[]> {
  const { backups, backupKeys, backupStorages, shards } = installation.catalog;
  const archives = new Map<string, Archive>();
  const shardsOf = Map.groupBy(await shards.list(sql), ({ clusterId }) => clusterId);
  const storages = new Map<string, BackupStorage>();
  for (const newest of await backups.scheduled(sql)) {
    const storage = storages.get(newest.storage) ?? (await backupStorages.find(sql, newest.storage));
    if (storage === undefined) continue;
    storages.set(newest.storage, storage);
    const key = newest.isEncrypted ? (await backupKeys.require(sql, newest.id)).key : null;
    const add = (shard: ShardId | null, folder: string): void => {
      const archive = { shard, cluster: shard === null ? null : newest.id, folder, storage, key };
      archives.set(archiveKey(archive), archive);
    };
    for (const shard of shardsOf.get(newest.id) ?? [])
      add(shard.id, folderOf(installation, newest, shard.name));
    // Several clusters may use the same folder.
    add(null, metadataFolder(installation, newest));
  }
  return [...archives.values()];
}
