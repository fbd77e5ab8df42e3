import type { HostPort } from '../../core/model.ts';
import type { ShardIdentity } from '../mysql/shard-identity.ts';
import { numberOf, textOf, textOrNull, type SqlRow, type SqlSession } from '../sql.ts';

/**
 * Functions that read what a compute node knows about the shards, and read from shards through it. They need
 * a superuser session in database `postgres`.
 */

/** The table in which every shard stores its identity; existing tools expect this name. */
const selectIdentity = 'SELECT cluster_name, shard_name FROM kunlun_sysdb.cluster_info';

/**
 * The MySQL server that the compute node uses for each shard, by shard name; null for a shard without a
 * primary.
 */
export async function readStorageRoutes(session: SqlSession): Promise<ReadonlyMap<string, HostPort | null>> {
  const rows = await session.rows(
    `SELECT shard.name, node.host, node.port FROM kluster.shards() AS shard
       LEFT JOIN kluster.shard_nodes() AS node ON node.shard_id = shard.id AND node.is_primary`,
  );
  return new Map(
    rows.map((row) => {
      const host = textOrNull(row, 'host');
      const route = host === null ? null : { hostaddr: host, port: numberOf(row, 'port') };
      return [textOf(row, 'name'), route];
    }),
  );
}

/**
 * Reads the identity of a server that the compute node does not know yet. Logs in from the compute node with
 * the account for its shards.
 */
export async function readIdentityAhead(session: SqlSession, at: HostPort): Promise<ShardIdentity | null> {
  const [row] = await session.rows(
    `SELECT identity[1] AS cluster_name, identity[2] AS shard_name
       FROM kluster.query_server($1, $2, $3) AS identity`,
    [at.hostaddr, at.port, selectIdentity],
  );
  return row === undefined ? null : identityOf(row);
}

/**
 * Reads the identity of a shard through the compute node. This verifies that the compute node can use the
 * shard.
 */
export async function readShardIdentity(session: SqlSession, name: string): Promise<ShardIdentity | null> {
  // Fails at once if the shard has no primary, instead of waiting for a failover.
  await session.query("SELECT set_config('kluster.failover_timeout', '0', false)");
  const [row] = await session.rows(
    `SELECT identity[1] AS cluster_name, identity[2] AS shard_name
       FROM kluster.shards() AS shard, kluster.query_on_shard(shard.id, $2) AS identity WHERE shard.name = $1`,
    [name, selectIdentity],
  );
  return row === undefined ? null : identityOf(row);
}

function identityOf(row: SqlRow): ShardIdentity {
  return { clusterName: textOf(row, 'cluster_name'), shardName: textOf(row, 'shard_name') };
}
