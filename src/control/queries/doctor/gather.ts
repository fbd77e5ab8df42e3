import { clusterScope } from '../../catalog/trust/credentials.ts';
import { metadataVersion } from '../../catalog/database/metadata-version.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { runsReplacedBuild } from '../../../base/core/versions/replaced-build.ts';
import { judgeCluster } from '../../../base/core/health.ts';
import { metadataShardId } from '../../../base/core/ids.ts';
import { connectionLimit } from '../../../base/engines/mysql/variables/sizes.ts';
import type { Services } from '../../jobs/services.ts';
import { readTopology } from '../cluster-map.ts';
import type { ClusterTrouble, Facts, ShardFacts } from './facts.ts';
import { gatherAgents } from './gather-agents.ts';
import { gatherCatalog } from './gather-catalog.ts';
import { gatherComp, gatherShard, type Accounts } from './gather-nodes.ts';
import { mapParallel } from './map-parallel.ts';

/** Reads the state of everything; with `only`, contacts only the servers of this cluster. */
export async function gather(
  services: Services,
  only: number | undefined,
  signal: AbortSignal,
): Promise<Facts> {
  const { catalog } = services;
  const { facts, shards } = await gatherCatalog(catalog, signal);
  const looked = facts.clusters.filter(({ cluster }) => only === undefined || cluster.id === only);
  const clusters = new Map(looked.map((found) => [found.cluster.id, found]));
  const accounts = new Map<number, Accounts>();
  for (const id of clusters.keys()) {
    accounts.set(id, await catalog.credentials.read(clusterScope(id), signal));
  }
  const accountsOf = (id: number): Accounts => accounts.get(id) ?? new Map();
  const [metadata, agents, clusterShards, comps] = await Promise.all([
    only === undefined ? gatherMetadata(services, signal) : [],
    gatherAgents(services, facts.machines, signal),
    mapParallel(
      shards.flatMap((recorded) => {
        const cluster = clusters.get(recorded.shard.clusterId)?.cluster;
        return cluster === undefined ? [] : [{ recorded, cluster }];
      }),
      ({ recorded, cluster }) => gatherShard(recorded, { cluster, accounts: accountsOf(cluster.id) }, signal),
    ),
    mapParallel(
      looked.flatMap((found) => found.comps),
      (comp) => gatherComp(comp, accountsOf(comp.clusterId), signal),
    ),
  ]);
  const shardFacts = [...metadata, ...clusterShards];
  return {
    catalog: facts,
    agents,
    shards: shardFacts,
    comps,
    ...(only === undefined && metadata.length === 0 && (await gatherSingleMetadata(services, signal))),
    certificateProblems: services.certificates.problems,
    metadataConnections: await catalog.database.administer(connectionLimit, signal),
    troubles: await gatherTroubles(services, signal),
  };
}

async function gatherTroubles(services: Services, signal: AbortSignal): Promise<readonly ClusterTrouble[]> {
  const { clusters } = await readTopology(services, signal);
  return clusters.flatMap((cluster) =>
    judgeCluster(cluster).troubles.map((trouble) => ({ ...trouble, clusterId: cluster.cluster_id })),
  );
}

async function gatherSingleMetadata(
  { catalog, metadata }: Services,
  signal: AbortSignal,
): Promise<Pick<Facts, 'singleMetadata'>> {
  const found = await catalog.database.read(async (sql) => {
    const [node] = await catalog.metadataNodes.list(sql);
    return node && { hostaddr: node.hostaddr, version: await metadataVersion(sql) };
  }, signal);
  if (found === undefined) return {};
  try {
    const { view, engines } = await metadata.server();
    return { singleMetadata: { ...found, hasOldLibraries: runsReplacedBuild(view, engines) } };
  } catch (error) {
    // The manager that runs the server may be down.
    if (error instanceof KlusterError) return { singleMetadata: found };
    throw error;
  }
}

/** The metadata cluster is checked like any shard when it has replicas. */
async function gatherMetadata({ catalog }: Services, signal: AbortSignal): Promise<readonly ShardFacts[]> {
  const record = await catalog.shardRecords.find(metadataShardId, signal);
  if (record === undefined) return [];
  const { shard, cluster, nodes, access } = record;
  const state = {
    id: shard.id,
    recordedNodes: nodes.length,
    degraded: shard.acknowledgements < shard.fullsyncLevel,
  };
  const purposes = ['management', 'replication', 'monitor'] as const;
  const accounts = new Map(purposes.map((purpose) => [purpose, access.account(purpose)]));
  return [await gatherShard({ shard, state, nodes }, { cluster, accounts }, signal)];
}
