import { clusterId, computeNodeId, shardId } from '../../../base/core/ids.ts';
import type { Reference } from '../../../base/core/parameters/references.ts';
import { ComputeNodes } from './compute-nodes.ts';
import { Proxies } from './proxies.ts';
import { Shards } from './shards.ts';
import { numberOf, type Sql } from '../database/sql.ts';
import { StorageNodes } from './storage-nodes.ts';

/** Null for a reference to no object of a cluster. */
type ClusterOrNone = number | null;

/** The clusters to which these references lead, without duplicates. */
export async function clustersOf(
  sql: Sql,
  references: readonly Reference[],
): Promise<readonly ClusterOrNone[]> {
  const found = new Set<ClusterOrNone>();
  for (const reference of references) {
    for (const cluster of await clustersOfOne(sql, reference)) found.add(cluster);
  }
  return [...found];
}

const isId = (id: number): boolean => Number.isSafeInteger(id) && id > 0;

async function clustersOfOne(sql: Sql, reference: Reference): Promise<readonly ClusterOrNone[]> {
  switch (reference.kind) {
    case 'cluster':
      return [isId(reference.id) ? clusterId(reference.id) : null];
    case 'shard':
      return [
        (isId(reference.id) ? await new Shards().find(sql, shardId(reference.id)) : null)?.clusterId ?? null,
      ];
    case 'comp': {
      const comp = isId(reference.id)
        ? await new ComputeNodes().find(sql, computeNodeId(reference.id))
        : undefined;
      return [comp?.clusterId ?? null];
    }
    case 'cluster name': {
      const { name } = reference;
      const select = 'SELECT id FROM db_clusters WHERE name = ? OR nick_name = ?';
      const ids = await sql.rows(select, [name, name], (row) => numberOf(row, 'id'));
      return ids.length === 0 ? [null] : ids;
    }
    case 'node': {
      const { at } = reference;
      const node =
        (await new StorageNodes().findByAddress(sql, at)) ??
        (await new ComputeNodes().findByAddress(sql, at)) ??
        (await new Proxies().findByAddress(sql, at));
      return [node?.clusterId ?? null];
    }
  }
}
