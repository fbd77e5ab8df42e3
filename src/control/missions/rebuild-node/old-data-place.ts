import Type from 'typebox';
import type { Catalog } from '../../catalog/catalog.ts';
import type { ShownStorage } from '../../catalog/backups/backup-storages.ts';
import type { Sql } from '../../catalog/database/sql.ts';
import { KlusterError, type Violation } from '../../../base/core/errors/kluster-error.ts';
import { clusterId, metadataClusterId } from '../../../base/core/ids.ts';
import { shownValue } from '../../../base/core/parameters/parse.ts';
import type { StepContext } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import type { Context } from '../clusters/orders.ts';
import type { RebuildNodeParas } from './parameters.ts';
import { type RebuildingNode } from './prepared.ts';

type Given = RebuildNodeParas['rb_nodes'][number];

const code = 70_039;

/** Storages with this name; if there are none, storages with this address. Without a text the first one. */
function storagesNamed(all: readonly ShownStorage[], text: string | undefined): readonly ShownStorage[] {
  if (text === undefined) return all.slice(0, 1);
  const named = all.filter(({ name }) => name === text);
  // XPanel's form for a directory, which has no address.
  const address = text === 'null:null' ? ':' : text;
  return named.length > 0 ? named : all.filter(({ hostaddr, port }) => `${hostaddr}:${port}` === address);
}

/** Errors in `need_backup` and `hdfs_host`. */
export async function backupViolations(
  { backupStorages }: Catalog,
  sql: Sql,
  { cluster_id: cluster, rb_nodes: nodes }: RebuildNodeParas,
): Promise<readonly Violation[]> {
  if (!nodes.some(({ need_backup: isWanted }) => isWanted)) return [];
  const storages = await backupStorages.list(sql);
  return nodes.flatMap(({ need_backup: isWanted, hdfs_host: host }, index) => {
    if (isWanted !== true) return [];
    const field = `paras.rb_nodes[${String(index)}]`;
    if (cluster === metadataClusterId) {
      const rule = 'must be 0 for the metadata cluster, which is part of every backup';
      return [{ field: `${field}.need_backup`, value: '"1"', rule, code }];
    }
    const rule = storageRule(storages, host);
    const value = host === undefined ? undefined : shownValue(host);
    return rule === null ? [] : [{ field: `${field}.hdfs_host`, value, rule, code }];
  });
}

/** The rule that `hdfs_host` breaks; null if it names one storage. */
function storageRule(storages: readonly ShownStorage[], host: string | undefined): string | null {
  const known = storages.map(({ name }) => name).join(', ');
  const which = known === '' ? 'none is registered: use create_backup_storage' : `registered: ${known}`;
  const found = storagesNamed(storages, host);
  if (found.length === 1) return null;
  return found.length === 0
    ? `must be the name or the ip:port of a backup storage (${which})`
    : `must be a name, because several backup storages have this address: ${found.map(({ name }) => name).join(', ')}`;
}

/** Where the old data of a node are stored; undefined if they are not. */
export async function oldDataPlace(
  { services, signal }: Pick<StepContext<Services>, 'services' | 'signal'>,
  { cluster_id: id }: RebuildNodeParas,
  { need_backup: isWanted, hdfs_host: host }: Given,
): Promise<RebuildingNode['backup']> {
  if (isWanted !== true) return undefined;
  const { database, backupStorages, backupKeys, clusters } = services.catalog;
  return database.read(async (sql) => {
    const [storage] = storagesNamed(await backupStorages.list(sql), host);
    const cluster = await clusters.find(sql, clusterId(id));
    // Checked when the job was admitted. Without its storage the job must not delete anything.
    if (storage === undefined || cluster === undefined)
      throw new KlusterError('no_backup_storage', `the backup storage ${host ?? ''} no longer exists`);
    const isEncrypted = (await backupKeys.find(sql, cluster.id))?.isUsed ?? false;
    return { storage: storage.name, clusterName: cluster.name, isEncrypted };
  }, signal);
}

export const storedOldData = Type.Object({ storage: Type.String(), name: Type.String() });

export interface OldDataOrder {
  readonly node: RebuildingNode;
  readonly backup: NonNullable<RebuildingNode['backup']>;
  readonly clusterId: number;
  /** Whether the job has already deleted the old data. Then their copy is kept in any case. */
  readonly isDeleted: (context: Context) => Promise<boolean>;
}
