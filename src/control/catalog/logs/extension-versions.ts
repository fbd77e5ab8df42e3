import { clusterId, type ClusterId } from '../../../base/core/ids.ts';
import { isAtLeast } from '../../../base/core/versions/version-order.ts';
import { numberOf, textOf, type Sql } from '../database/sql.ts';

/** Clusters with a compute node that has last run an earlier extension. */
export async function clustersWithExtensionBefore(
  sql: Sql,
  version: string,
): Promise<ReadonlySet<ClusterId>> {
  const found = await sql.rows(
    `SELECT DISTINCT cluster_id, COALESCE(extension_version, '1.0') AS version FROM kluster_all_ddl_progress`,
    [],
    (row) => ({ cluster: clusterId(numberOf(row, 'cluster_id')), own: textOf(row, 'version') }),
  );
  return new Set(found.filter(({ own }) => !isAtLeast(own, version)).map(({ cluster }) => cluster));
}

/** Clusters with a compute node that has last run an extension without index columns. */
export const clustersWithEarlierNodes = (sql: Sql): Promise<ReadonlySet<ClusterId>> =>
  clustersWithExtensionBefore(sql, '1.4');

/** Clusters with a compute node that would not maintain the stamps of rows. */
export const clustersWithoutStamps = (sql: Sql): Promise<ReadonlySet<ClusterId>> =>
  clustersWithExtensionBefore(sql, '1.9');
