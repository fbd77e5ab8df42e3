import { GatheredRead } from '../database/gathered-read.ts';
import type { Sql } from '../database/sql.ts';
import { NodeAccess } from '../node-access.ts';
import { suspendedUntil } from '../noswitch.ts';
import type { ShardLedger } from '../shard-ledger.ts';
import type { ShardRecord } from '../shard-records.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { ShardId } from '../../../base/core/ids.ts';
import type { Shard } from '../../../base/core/model.ts';
import { clusterScope } from '../trust/credentials.ts';
import type { OpenShardKind, ShardSources } from './sources.ts';

/**
 * Builds the record and decrypts the accounts.
 * @throws KlusterError metadata when an account cannot be decrypted
 */
type Opened = () => ShardRecord;

const failoverWindowSeconds = 3600;

/** Reads any number of shards with seven statements. Shards that do not exist are left out. */
async function readRecords(
  sources: ShardSources,
  sql: Sql,
  ids: readonly ShardId[],
): Promise<ReadonlyMap<ShardId, Opened>> {
  const shards = await sources.shards.listByIds(sql, ids);
  const clusterIds = [...new Set(shards.map(({ clusterId }) => clusterId))];
  const clusters = new Map(
    (await sources.clusters.listByIds(sql, clusterIds)).map((each) => [each.id, each]),
  );
  const nodes = Map.groupBy(await sources.storageNodes.listOfShards(sql, ids), ({ shardId }) => shardId);
  const comps = Map.groupBy(
    await sources.computeNodes.listOfClusters(sql, clusterIds),
    (comp) => comp.clusterId,
  );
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

/** The ledger of a cluster's shard is in the metadata database. */
function clusterLedger(
  { database, shards, storageNodes, failovers }: ShardSources,
  shard: Shard,
): ShardLedger {
  return {
    async requireLeadership(signal) {
      const known = await database.write((sql) => shards.find(sql, shard.id), signal);
      if (known !== undefined) return;
      throw new KlusterError('internal', `shard ${String(shard.id)} is no longer in the catalog`);
    },
    async isPrimary({ id }, signal) {
      const node = await database.write((sql) => storageNodes.find(sql, id), signal);
      return node?.memberState === 'source';
    },
    setPrimary: ({ id }, { uuid, step }, signal) =>
      database.write(async (sql) => {
        await storageNodes.setPrimary(sql, shard.id, id, uuid);
        if (step !== undefined) await failovers.add(sql, { shard, ...step });
      }, signal),
    setAcknowledgements: (acknowledgements, step, signal) =>
      database.write(async (sql) => {
        await shards.setAcknowledgements(sql, shard, acknowledgements);
        await failovers.add(sql, { shard, ...step });
      }, signal),
    addStep: (step, signal) => database.write((sql) => failovers.add(sql, { shard, ...step }), signal),
    setStatus: ({ id }, status, signal) =>
      database.write((sql) => storageNodes.setStatus(sql, id, status), signal),
    beginRebuild: ({ id }, isAbsentHolder, signal) =>
      database.write((sql) => storageNodes.beginRebuild(sql, id, isAbsentHolder), signal),
  };
}

/** In ms, for the transaction that reads the records. */
const deadlineMs = 10_000;

/** The shards of clusters, recorded in the metadata database. Parallel requests share one transaction. */
export const clusterShards: OpenShardKind = (sources) => {
  const { database, shards, storageNodes, topologies } = sources;
  const records = new GatheredRead<ShardId, Opened>(deadlineMs, (ids, signal) =>
    database.read((sql) => readRecords(sources, sql, ids), signal),
  );
  return {
    name: 'shards',
    canRebuild: true,
    has: (id) => id > 0,
    list: (signal) =>
      database.read(async (sql) => {
        const generations = await topologies.generations(sql);
        return (await shards.list(sql)).map((shard) => ({
          shard,
          revision: JSON.stringify([shard, generations.get(shard.clusterId)]),
        }));
      }, signal),
    nodes: (ids, signal) => database.read((sql) => storageNodes.listOfShards(sql, ids), signal),
    find: async (id, signal) => (await records.get(id, signal))?.(),
    ledger: (shard) => clusterLedger(sources, shard),
  };
};
