import { pairStatus, type PairStatus } from '../../base/core/pairs/pair-status.ts';
import type { Catalog } from '../catalog/catalog.ts';
import type { Sql } from '../catalog/database/sql.ts';

/** One entry for each cluster of this installation that is in a pair. */
export async function readPairs(catalog: Catalog, sql: Sql): Promise<readonly PairStatus[]> {
  const sides = await catalog.sides.list(sql);
  if (sides.length === 0) return [];
  const clusters = new Map((await catalog.clusters.list(sql)).map((cluster) => [cluster.id, cluster]));
  const now = Date.now();
  return sides.flatMap((side) => {
    const cluster = clusters.get(side.cluster);
    return cluster === undefined ? [] : pairStatus(side, cluster, now);
  });
}
