import { clusterId, shardId, type ClusterId, type ShardId } from '../../../base/core/ids.ts';
import { numberOf, textOf, textOrNull, type Sql } from '../database/sql.ts';
import { clustersWithExtensionBefore } from './extension-versions.ts';

/** A shard that accepts no DDL until compute nodes have completed or undone an earlier statement there. */
export interface BlockedShard {
  readonly clusterId: ClusterId;
  readonly shardId: ShardId;
  readonly name: string;
  readonly reason: string;
}

export const blockedShardRemedy =
  'Compute nodes try again by themselves, and with each DDL statement. Its warning has the error of the shard: remove this cause.';

/** In seconds. The undo of a lost transaction takes some time, and a session drops tables after it has released its locks. */
const patience = 60;

/** Finds the intents that no running transaction owns. Those of a standby belong to its primary cluster. */
export async function blockedShards(sql: Sql): Promise<readonly BlockedShard[]> {
  const found = await sql.rows(
    `SELECT intent.cluster_id, intent.shard_id, shard.name,
            MIN(NULLIF(CONCAT_WS('.', intent.guard_database, intent.guard_table), '')) AS place
       FROM kluster_all_ddl_intents AS intent
       JOIN shards AS shard ON shard.id = intent.shard_id
       LEFT JOIN kluster_all_lockers AS locker ON locker.cluster_id = intent.cluster_id AND locker.token = intent.token
      WHERE (locker.token IS NULL OR locker.abandoned)
        AND (intent.when_made < NOW() - INTERVAL ? SECOND OR (locker.token IS NULL AND intent.at_commit NOT LIKE 'DROP TABLE %'))
        AND intent.cluster_id NOT IN (SELECT cluster_id FROM kluster_sides WHERE role = 'standby')
      GROUP BY intent.cluster_id, intent.shard_id, shard.name`,
    [patience],
    (row) => ({
      clusterId: clusterId(numberOf(row, 'cluster_id')),
      shardId: shardId(numberOf(row, 'shard_id')),
      name: textOf(row, 'name'),
      reason: `${textOf(row, 'name')} accepts no DDL until an earlier change of ${textOrNull(row, 'place') ?? 'a database'} is completed or undone there`,
    }),
  );
  if (found.length === 0) return found;
  // Their running transactions have no lockers either.
  const earlier = await clustersWithExtensionBefore(sql, '1.3');
  return found.filter((shard) => !earlier.has(shard.clusterId));
}
