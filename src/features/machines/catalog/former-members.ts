import { followerCompId } from '../../../base/core/global-transaction.ts';
import { clusterId, computeNodeId, type ClusterId, type ComputeNodeId } from '../../../base/core/ids.ts';
import { numberOf, textOf, type Sql } from '../../../control/catalog/database/sql.ts';

/** A compute node renews its row every second. */
const silentSeconds = 10;

export interface FormerMember {
  readonly clusterId: ClusterId;
  readonly clusterName: string;
  readonly id: ComputeNodeId;
  readonly isSilent: boolean;
}

/** Compute nodes that have joined their cluster again after they were deleted. */
export const formerMembers = (sql: Sql): Promise<readonly FormerMember[]> =>
  sql.rows(
    `SELECT joined.cluster_id, joined.comp_id, db_clusters.name, joined.seen < NOW(3) - INTERVAL ? SECOND AS silent
       FROM kluster_all_members AS joined JOIN db_clusters ON db_clusters.id = joined.cluster_id
      WHERE joined.comp_id <> ? AND NOT EXISTS (SELECT 1 FROM comp_nodes WHERE comp_nodes.id = joined.comp_id)`,
    [silentSeconds, followerCompId],
    (row) => ({
      clusterId: clusterId(numberOf(row, 'cluster_id')),
      clusterName: textOf(row, 'name'),
      id: computeNodeId(numberOf(row, 'comp_id')),
      isSilent: numberOf(row, 'silent') === 1,
    }),
  );
