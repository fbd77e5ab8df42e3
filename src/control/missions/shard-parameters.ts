import type { Catalog } from '../catalog/catalog.ts';
import type { Sql } from '../catalog/database/sql.ts';
import { clusterId, shardId } from '../../base/core/ids.ts';
import type { Cluster, Shard } from '../../base/core/model.ts';
import { parasError } from '../../base/core/parameters/violation.ts';

/** @throws KlusterError invalid_parameters (70503) when there is no cluster with this id */
export async function requireCluster({ clusters }: Catalog, sql: Sql, id: number): Promise<Cluster> {
  const cluster = await clusters.find(sql, clusterId(id));
  if (cluster !== undefined) return cluster;
  throw parasError('cluster_id', id, 'must be the id of a cluster', 70_503);
}

/** @throws KlusterError invalid_parameters (70027) when the cluster has no shard with this id */
export async function requireShard(
  { shards }: Catalog,
  sql: Sql,
  { cluster, id }: { readonly cluster: Cluster; readonly id: number },
): Promise<Shard> {
  const shard = await shards.find(sql, shardId(id));
  if (shard?.clusterId === cluster.id) return shard;
  throw parasError('shard_id', id, `must be the id of a shard of ${cluster.name}`, 70_027);
}
