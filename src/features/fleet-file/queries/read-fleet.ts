import { isTemporaryCluster } from '../../../base/core/backups/temporary-cluster.ts';
import type { Cluster, Shard } from '../../../base/core/model.ts';
import type { BackupStorage } from '../../../control/catalog/backups/backup-storages.ts';
import type { Catalog } from '../../../control/catalog/catalog.ts';
import type { Sql } from '../../../control/catalog/database/sql.ts';
import { findWholeCluster, type WholeCluster } from '../../../control/missions/clusters/whole-cluster.ts';
import {
  lastingShards,
  passingServers,
  type PassingServers,
} from '../../../control/missions/shapes/passing-servers.ts';
import type { Scope } from '../../../control/missions/shapes/read-variables.ts';
import { readShape, type Shape } from '../../../control/missions/shapes/shape.ts';
import { comingNames, type ComingName } from '../../backups/missions/clone/coming-names.ts';
import { fleetCode } from '../core/problems.ts';

export interface BackupSettings {
  /** Of the newest backup, and so of the daily ones. */
  readonly storage: string | undefined;
  readonly window: string | undefined;
  readonly days: number;
  readonly backups: number;
  readonly encrypt: boolean;
}

export interface PresentCluster {
  readonly whole: WholeCluster;
  readonly shape: Shape;
  readonly shards: readonly Shard[];
  readonly backup: BackupSettings;
  readonly isStandby: boolean;
}

export interface ListedCluster extends Cluster {
  /** Its name in a file: the nick name, unless that would also mean another cluster. */
  readonly key: string;
  /** A text: the rule that an incomplete cluster breaks. */
  readonly present: PresentCluster | string;
}

export interface Fleet {
  /** In the order of their registration, because the first one is the default. */
  readonly storages: readonly (BackupStorage & { readonly hasBackups: boolean })[];
  readonly clusters: readonly ListedCluster[];
  readonly coming: readonly ComingName[];
}

/** The clusters that a name in a file can mean. Upper and lower case differ. */
export function calledIn<One extends Cluster>(clusters: readonly One[], name: string): readonly One[] {
  const named = clusters.filter((cluster) => cluster.name === name);
  return named.length > 0 ? named : clusters.filter(({ nickName }) => nickName === name);
}

/** All that the catalog knows, at one moment. */
export function readFleet({ services: { catalog }, signal }: Scope): Promise<Fleet> {
  return catalog.database.read(async (sql) => {
    const storages: Fleet['storages'][number][] = [];
    for (const { name } of await catalog.backupStorages.list(sql)) {
      const storage = await catalog.backupStorages.find(sql, name);
      const hasBackups =
        (await catalog.backups.clustersIn(sql, name)).length > 0 ||
        (await catalog.tableBackups.inStorage(sql, name)).length > 0;
      if (storage !== undefined) storages.push({ ...storage, hasBackups });
    }
    const all = (await catalog.clusters.list(sql)).filter(({ nickName }) => !isTemporaryCluster(nickName));
    const passing = await passingServers(sql);
    const clusters: ListedCluster[] = [];
    for (const cluster of all) {
      const isClear =
        cluster.nickName !== '' && calledIn(all, cluster.nickName).every((one) => one === cluster);
      const key = isClear ? cluster.nickName : cluster.name;
      clusters.push({ ...cluster, key, present: await readCluster(catalog, sql, cluster, passing) });
    }
    return { storages, clusters, coming: await comingNames(sql) };
  }, signal);
}

async function readCluster(
  catalog: Catalog,
  sql: Sql,
  { id }: Cluster,
  passing: PassingServers,
): Promise<PresentCluster | string> {
  const whole = await findWholeCluster(catalog, sql, id, { unknown: fleetCode, withoutMemo: fleetCode });
  if ('rule' in whole) return whole.rule;
  const shards = await lastingShards(catalog, sql, id, passing);
  const { days, images } = await catalog.backupRetentions.of(sql, id);
  return {
    whole,
    ...(await readShape(catalog, sql, whole, { shards, passing })),
    backup: {
      storage: (await catalog.backups.list(sql, id))[0]?.storage,
      window: (await catalog.backups.periods(sql, id))[0],
      days,
      backups: images,
      encrypt: (await catalog.backupKeys.find(sql, id))?.isUsed === true,
    },
    isStandby: (await catalog.sides.find(sql, id))?.role === 'standby',
  };
}
