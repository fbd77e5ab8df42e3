import { groupBy } from '../../../core/group-by.ts';
import type { ShardId } from '../../../core/ids.ts';
import { clusterScope } from '../../../trust/catalog/credentials.ts';
import { NodeAccess } from '../../node-access.ts';
import { suspendedUntil } from '../../noswitch.ts';
import type { ShardRecord } from '../../shard-records.ts';
import type { Sql } from '../../database/sql.ts';
import type { ShardSources } from '../sources.ts';

/**
 * Builds the record and decrypts the accounts.
 * @throws KlusterError metadata when an account cannot be decrypted
 */
export type Opened = () => ShardRecord;

const failoverWindowSeconds = 3600;

/** Reads any number of shards with seven statements. Shards that do not exist are left out. */
export async function readRecords(
  sources: ShardSources,
  sql: Sql,
  ids: readonly ShardId[],
): Promise<ReadonlyMap<ShardId, Opened>> {
  const shards = await sources.shards.listByIds(sql, ids);
  const clusterIds = [...new Set(shards.map(({ clusterId }) => clusterId))];
  const clusters = new Map(
    (await sources.clusters.listByIds(sql, clusterIds)).map((each) => [each.id, each]),
  );
  const nodes = groupBy(await sources.storageNodes.listOfShards(sql, ids), ({ shardId }) => shardId);
  const comps = groupBy(await sources.computeNodes.listOfClusters(sql, clusterIds), (comp) => comp.clusterId);
  const accounts = await sources.credentials.listScopes(sql, clusterIds.map(clusterScope));
  const failovers = await sources.failovers.countAutomatic(sql, ids, failoverWindowSeconds);
  const suspensions = await sources.noSwitches.list(sql, null);
  return new Map(
    shards.flatMap((shard): (readonly [ShardId, Opened])[] => {
      const cluster = clusters.get(shard.clusterId);
      if (cluster === undefined) return [];
      const open = (): ShardRecord => ({
        shard,
        cluster,
        nodes: nodes.get(shard.id) ?? [],
        comps: comps.get(shard.clusterId) ?? [],
        access: new NodeAccess(accounts(clusterScope(shard.clusterId))),
        recentFailovers: failovers.get(shard.id) ?? 0,
        noSwitchUntil: suspendedUntil(suspensions, shard),
      });
      return [[shard.id, open]];
    }),
  );
}
