import { clusterId, type ClusterId } from '../../core/ids.ts';
import { numberOf, type Sql } from '../database/sql.ts';

/** Clusters with a compute node that has last run an extension without index columns. */
export async function clustersWithEarlierNodes(sql: Sql): Promise<ReadonlySet<ClusterId>> {
  const clusters = await sql.rows(
    `SELECT DISTINCT cluster_id FROM kluster_all_ddl_progress
      WHERE COALESCE(extension_version, '1.0') IN ('1.0', '1.1', '1.2', '1.3')`,
    [],
    (row) => clusterId(numberOf(row, 'cluster_id')),
  );
  return new Set(clusters);
}
