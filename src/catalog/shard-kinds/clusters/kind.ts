import type { ShardId } from '../../../core/ids.ts';
import { GatheredRead } from '../../database/gathered-read.ts';
import type { OpenShardKind } from '../sources.ts';
import { clusterLedger } from './ledger.ts';
import { readRecords, type Opened } from './read-records.ts';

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
