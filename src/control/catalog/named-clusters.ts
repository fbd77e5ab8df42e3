import type { NamedCluster } from '../../base/core/parameters/names.ts';
import type { Catalog } from './catalog.ts';
import { numberOf, textOf, type Sql } from './database/sql.ts';

/** The newest backup has the last nick name. */
const selectDeleted = `SELECT cluster_id, cluster_name, nick_name FROM kluster_backups
  WHERE cluster_id > 0 AND cluster_id NOT IN (SELECT id FROM db_clusters) ORDER BY taken_at`;

/** The names of all clusters, shards and compute nodes, and of deleted clusters that have backups. */
export async function namedClusters(catalog: Catalog, sql: Sql): Promise<readonly NamedCluster[]> {
  const shards = Map.groupBy(await catalog.shards.list(sql), ({ clusterId }) => clusterId);
  const comps = Map.groupBy(await catalog.computeNodes.list(sql), ({ clusterId }) => clusterId);
  const existing = (await catalog.clusters.list(sql)).map(({ id, name, nickName }) => ({
    id,
    name,
    nickName,
    isDeleted: false,
    shards: shards.get(id) ?? [],
    comps: (comps.get(id) ?? []).map((comp) => ({ id: comp.id, name: comp.name, at: comp })),
  }));
  const deleted = await sql.rows(selectDeleted, [], (row) => ({
    id: numberOf(row, 'cluster_id'),
    name: textOf(row, 'cluster_name'),
    nickName: textOf(row, 'nick_name'),
    isDeleted: true,
    shards: [],
    comps: [],
  }));
  return [...existing, ...new Map(deleted.map((cluster) => [cluster.id, cluster])).values()];
}
