import type { Catalog } from '../../catalog/catalog.ts';
import {
  clusterRows,
  completeClusters,
  deadLocks,
  jobDifferences,
  logTables,
  newestEpoch,
  nodeMapRows,
  publicPorts,
  shardColumns,
  unfinishedJobs,
  type ShardColumns,
} from '../../catalog/inspection.ts';
import type { Shard, StorageNode } from '../../../base/core/model.ts';
import type { CatalogFacts } from './facts.ts';
import { blockedShards } from '../../catalog/logs/blocked-shards.ts';

export interface RecordedShard {
  readonly shard: Shard;
  readonly state: ShardColumns | undefined;
  readonly nodes: readonly StorageNode[];
}

/** A consistent snapshot of the catalog, and the shards to check. */
export function gatherCatalog(
  catalog: Catalog,
  signal: AbortSignal,
): Promise<{ readonly facts: CatalogFacts; readonly shards: readonly RecordedShard[] }> {
  return catalog.database.read(async (sql) => {
    const clusters = await catalog.clusters.list(sql);
    const complete = new Set(await completeClusters(sql));
    const comps = Map.groupBy(await catalog.computeNodes.list(sql), ({ clusterId }) => clusterId);
    const proxies = Map.groupBy(await catalog.proxies.list(sql), ({ clusterId }) => clusterId);
    const states = new Map((await shardColumns(sql)).map((state) => [state.id, state]));
    const nodes = Map.groupBy(await catalog.storageNodes.list(sql), ({ shardId }) => shardId);
    const shards = (await catalog.shards.list(sql)).map((shard) => ({
      shard,
      state: states.get(shard.id),
      nodes: nodes.get(shard.id) ?? [],
    }));
    const managers = await catalog.managers.list(sql);
    const facts: CatalogFacts = {
      epoch: (await newestEpoch(sql)) ?? null,
      leaders: managers.filter(({ memberState }) => memberState === 'source').length,
      machines: await catalog.machines.list(sql),
      publicPorts: await publicPorts(sql),
      instances: await catalog.instances.list(sql),
      reservations: await catalog.ports.list(sql),
      pendingRemovals: await catalog.pendingRemovals.list(sql),
      clusters: clusters.map((cluster) => ({
        cluster,
        complete: complete.has(cluster.id),
        comps: comps.get(cluster.id) ?? [],
        proxies: proxies.get(cluster.id) ?? [],
      })),
      nodeMap: await nodeMapRows(sql),
      logTables: await logTables(sql),
      clusterRows: await clusterRows(sql),
      jobs: await unfinishedJobs(sql),
      jobDifferences: await jobDifferences(sql),
      deadLocks: await deadLocks(sql),
      blockedShards: await blockedShards(sql),
    };
    return { facts, shards };
  }, signal);
}
