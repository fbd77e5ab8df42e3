import { numberOf, textOrNull, type Sql } from '../../../control/catalog/database/sql.ts';
import type { ClusterId } from '../../../base/core/ids.ts';
import type { Primaries } from '../core/follow/protocol.ts';

/** In one statement, because the follower asks several times each second. */
export async function primariesOf(sql: Sql, cluster: ClusterId): Promise<Pick<Primaries, 'now' | 'shards'>> {
  const rows = await sql.rows(
    `SELECT CAST(UNIX_TIMESTAMP(NOW(6)) * 1000000 AS UNSIGNED) AS now, shard.id, node.hostaddr, node.port
       FROM shards AS shard LEFT JOIN shard_nodes AS node ON node.shard_id = shard.id AND node.member_state = 'source'
      WHERE shard.db_cluster_id = ? ORDER BY shard.id`,
    [cluster],
    (row) => {
      const hostaddr = textOrNull(row, 'hostaddr');
      const primary = hostaddr === null ? null : { hostaddr, port: numberOf(row, 'port') };
      return { now: numberOf(row, 'now'), shard: { id: numberOf(row, 'id'), primary } };
    },
  );
  return { now: rows[0]?.now ?? 0, shards: rows.map(({ shard }) => shard) };
}
