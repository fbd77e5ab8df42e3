import type { Catalog } from '../../catalog/catalog.ts';
import type { Sql } from '../../catalog/database/sql.ts';
import { clientLimits } from '../../catalog/nodes/node-sizes.ts';
import type { Violation } from '../../../base/core/errors/kluster-error.ts';
import { clusterId } from '../../../base/core/ids.ts';
import type { Cluster, ComputeNode, Shard } from '../../../base/core/model.ts';
import { completenessRule } from './in-the-making.ts';
import { clusterSettings, withClientLimits, type ClusterSettings } from './cluster-settings.ts';
import { parasViolation } from '../../../base/core/parameters/violation.ts';

/** A complete cluster, with the data that jobs need to change its topology. */
export interface WholeCluster {
  readonly cluster: Cluster;
  readonly settings: ClusterSettings;
  readonly shards: readonly Shard[];
  readonly comps: readonly ComputeNode[];
}

/**
 * The cluster of `paras.cluster_id`.
 * @param codes error codes for an unknown id and for a cluster without a memo
 */
export async function findWholeCluster(
  catalog: Catalog,
  sql: Sql,
  id: number,
  codes: { readonly unknown: number; readonly withoutMemo: number },
): Promise<WholeCluster | Violation> {
  const violation = (rule: string, code: number): Violation => parasViolation('cluster_id', id, rule, code);
  const cluster = await catalog.clusters.find(sql, clusterId(id));
  if (cluster === undefined) return violation('must be the id of a cluster', codes.unknown);
  const rule = await completenessRule(sql, cluster.name);
  if (rule !== undefined) return violation(rule, codes.unknown);
  const memo = await catalog.clusters.memo(sql, cluster.id);
  if (memo === undefined) {
    return violation('must be a complete cluster: this one has no memo', codes.withoutMemo);
  }
  return {
    cluster,
    settings: withClientLimits(clusterSettings(memo), await clientLimits(sql, cluster.id)),
    shards: await catalog.shards.list(sql, cluster.id),
    comps: await catalog.computeNodes.list(sql, { clusterId: cluster.id }),
  };
}
