import type { ClusterNameJson } from '../../../base/core/api/rest-types.ts';
import { metadataClusterId } from '../../../base/core/ids.ts';
import { numberOf, textOrNull, type Sql } from '../database/sql.ts';

/** The last event about a deleted cluster is that of its end, which is never forgotten. */
const selectNames = `
  SELECT given.id, cluster.id AS existing, COALESCE(NULLIF(cluster.nick_name, ''), cluster.name) AS name,
         IF(cluster.id IS NULL AND given.id > 0,
            (SELECT JSON_VALUE(event, '$.nick_name') FROM kluster_events
              WHERE cluster_id = given.id AND JSON_VALUE(event, '$.type') = 'cluster'
              ORDER BY sequence DESC LIMIT 1), NULL) AS last_name
    FROM JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT PATH '$')) AS given
    LEFT JOIN db_clusters AS cluster ON cluster.id = given.id`;

/** What people call these clusters, or called them before they were deleted. */
export function clusterNames(sql: Sql, ids: readonly number[]): Promise<readonly ClusterNameJson[]> {
  return sql.rows(selectNames, [JSON.stringify(ids)], (row) => {
    const id = numberOf(row, 'id');
    if (id === metadataClusterId) return { cluster_id: id, name: 'metadata', exists: true };
    const name = textOrNull(row, 'name') ?? textOrNull(row, 'last_name');
    return { cluster_id: id, name, exists: textOrNull(row, 'existing') !== null };
  });
}
