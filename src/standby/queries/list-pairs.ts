import Type from 'typebox';
import type { Catalog } from '../../catalog/catalog.ts';
import type { Sql } from '../../catalog/database/sql.ts';
import { clusterId } from '../../core/ids.ts';
import { identifier } from '../../core/parameters/fields.ts';
import { parasError } from '../../core/parameters/violation.ts';
import { defineImmediateJob } from '../../jobs/immediate.ts';
import type { Services } from '../../jobs/services.ts';
import { pairStatus, type PairStatus } from '../core/pair-status.ts';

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

export const listPairs = defineImmediateJob<Services>()({
  jobType: 'list_rcr',
  aliases: [],
  touches: 'named clusters',
  summary: 'List primary and standby clusters with their state and lag',
  paras: Type.Object({
    cluster_id: Type.Optional(
      identifier({ description: 'The cluster. Default: all.', codes: { invalid: 70_503 } }),
    ),
  }),
  example: { cluster_id: '1' },
  changes: false,
  async answer({ catalog }, { cluster_id: cluster }, signal) {
    const all = await catalog.database.read(async (sql) => {
      if (cluster !== undefined && (await catalog.clusters.find(sql, clusterId(cluster))) === undefined)
        throw parasError('cluster_id', cluster, 'must be the id of a cluster', 70_503);
      return readPairs(catalog, sql);
    }, signal);
    return { pairs: all.filter(({ cluster_id: id }) => cluster === undefined || id === cluster) };
  },
});
