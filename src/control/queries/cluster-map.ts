import type { Catalog } from '../catalog/catalog.ts';
import { suspendedUntil, type NoSwitch } from '../catalog/noswitch.ts';
import type { InstanceView } from '../../base/core/agent-protocol.ts';
import {
  colonAddress,
  isInUse,
  shouldRun,
  type ComputeNode,
  type Machine,
  type ProxyNode,
  type StorageNode,
} from '../../base/core/model.ts';
import { serverHealth, storageHealth } from '../../base/core/health.ts';
import { nodesOf } from '../../base/core/nodes-of.ts';
import type { Topology } from '../../base/core/api/replay-topology.ts';
import type {
  ClusterMapJson,
  KnownClusterJson,
  KnownMachineJson,
  KnownNodeJson,
  KnownShardJson,
  KnownStorageNodeJson,
} from '../../base/core/api/topology-json.ts';
import type { Services } from '../jobs/services.ts';
import type { PairStatus } from '../../base/core/pairs/pair-status.ts';
import { clusterTrees, type ClusterTree, type ShardTree } from './cluster-tree.ts';
import { answeredLast, shownStatus } from './node-status.ts';
import { readPairs } from './pairs.ts';

type Needed = Pick<Services, 'catalog' | 'liveness' | 'shards'>;

/** The part of the topology that changes only with the catalog, and not with the time. */
interface RecordedTopology {
  readonly trees: readonly ClusterTree[];
  readonly machines: readonly Machine[];
}

export async function recordedTopology(catalog: Catalog, signal: AbortSignal): Promise<RecordedTopology> {
  const [trees, machines] = await Promise.all([
    clusterTrees(catalog, signal),
    catalog.database.peek((sql) => catalog.machines.list(sql), signal),
  ]);
  return { trees, machines };
}

/**
 * All machines and clusters, from the catalog and the last reports of agents and health checks. It does not
 * contact any server, so unreachable machines cause no delay.
 */
export async function readTopology(
  services: Needed,
  signal: AbortSignal,
  recorded?: RecordedTopology,
): Promise<Topology> {
  const { catalog } = services;
  const { trees, machines } = recorded ?? (await recordedTopology(catalog, signal));
  const known = await catalog.database.peek(
    async (sql) => ({
      suspensions: await catalog.noSwitches.list(sql, null),
      pairs: await readPairs(catalog, sql),
    }),
    signal,
  );
  return {
    machines: machineMap(services, machines, trees),
    clusters: trees.map((tree) => knownCluster(services, tree, known)),
  };
}

export const absenceOf = ({ absence }: Pick<Machine, 'absence'> = {}): Pick<KnownMachineJson, 'absence'> =>
  absence === undefined
    ? {}
    : { absence: { reason: absence.reason, quiet_until: new Date(absence.quietUntil).toISOString() } };

function machineMap(
  { liveness }: Needed,
  machines: readonly Machine[],
  trees: readonly ClusterTree[],
): readonly KnownMachineJson[] {
  const carried = Map.groupBy(nodesOf(trees), ({ hostaddr }) => hostaddr);
  return [...Map.groupBy(machines, ({ hostaddr }) => hostaddr)].flatMap(([hostaddr, rows]) => {
    const [first] = rows;
    if (first === undefined) return [];
    return {
      hostaddr,
      roles: rows.map(({ machineType }) => machineType),
      status: liveness.isOnline(hostaddr) ? 'online' : 'offline',
      state: first.state,
      ...absenceOf(first),
      total_memory_mb: first.totalMemoryMb,
      total_cpu_cores: first.totalCpuCores,
      port_range: [first.portRange.first, first.portRange.last],
      port_ranges: rows.map(({ portRange }) => [portRange.first, portRange.last] as const),
      instances: carried.get(hostaddr)?.length ?? 0,
    };
  });
}

export function knownCluster(
  services: Pick<Services, 'liveness' | 'shards'>,
  { cluster, shards, comps, proxies }: ClusterTree,
  {
    suspensions,
    pairs,
  }: { readonly suspensions: readonly NoSwitch[]; readonly pairs: readonly PairStatus[] },
): KnownClusterJson {
  const pair = pairs.find(({ cluster_id: id }) => id === cluster.id);
  return {
    cluster_id: cluster.id,
    cluster_name: cluster.name,
    nick_name: cluster.nickName,
    ha_mode: cluster.haMode,
    created_at: cluster.whenCreated.toISOString(),
    counts: {
      shards: shards.length,
      storage_nodes: shards.reduce((sum, { nodes }) => sum + nodes.length, 0),
      comps: comps.length,
    },
    shards: shards.map((shard) => knownShard(services, shard, suspensions)),
    comps: comps.map((node) => ({ comp_id: node.id, comp_name: node.name, ...knownNode(services, node) })),
    proxies: proxies.map((node) => ({
      kind: node.kind,
      protocol: node.protocol,
      comp_id: node.compId,
      ...knownNode(services, node),
    })),
    ...(pair !== undefined && { pair: { role: pair.role, state: pair.state, reason: pair.reason } }),
  };
}

function knownShard(
  services: Pick<Services, 'liveness' | 'shards'>,
  { shard, nodes }: ShardTree,
  suspensions: readonly NoSwitch[],
): KnownShardJson {
  const last = services.shards.lastDiagnosis(shard.id);
  const primary = nodes.find(({ memberState }) => memberState === 'source');
  // A diagnosis of a former primary says nothing about the present one.
  const diagnosis = last?.primary === (primary?.id ?? null) ? last : null;
  return {
    shard_id: shard.id,
    shard_name: shard.name,
    state: diagnosis?.state ?? null,
    reason: diagnosis?.reason ?? null,
    acknowledgements_wanted: shard.fullsyncLevel,
    acknowledgements: shard.acknowledgements,
    failover_suspended_until: suspendedUntil(suspensions, shard)?.toISOString() ?? null,
    nodes: nodes.map((node) => ({
      node_id: node.id,
      role: node.memberState,
      ...knownNode(services, node),
      standing: standingOf(node, services.liveness.instance(node)),
    })),
  };
}

type AnyNode = StorageNode | ComputeNode | ProxyNode;

function knownNode(services: Pick<Services, 'liveness' | 'shards'>, node: AnyNode): KnownNodeJson {
  const instance = services.liveness.instance(node);
  const { hostaddr, port } = node;
  return {
    hostaddr,
    port,
    ...nodeStatus(services, node),
    pid: instance?.pid ?? null,
    engine_version: instance?.engineVersion ?? null,
    datadir: instance?.datadir ?? null,
    restarts: instance?.restarts ?? 0,
    last_exit: instance?.lastExit ?? null,
    disk:
      instance?.disk === undefined
        ? null
        : { state: instance.disk.state, available_mb: instance.disk.availableMb },
  };
}

/** The manager's own checks keep the catalog's status of a compute node up to date. Proxies have no such checks. */
function answersManager(services: Pick<Services, 'shards'>, node: AnyNode): boolean | null {
  if ('shardId' in node) return answeredLast(services, node);
  return 'compId' in node ? null : node.status === 'active';
}

/** The status of a node as the console, `kluster status` and the metrics show it. */
export function nodeStatus(
  services: Pick<Services, 'liveness' | 'shards'>,
  node: AnyNode,
): Pick<KnownNodeJson, 'status' | 'answers'> {
  const { liveness } = services;
  return shownStatus(isInUse(node) && !shouldRun(node) ? 'manual_stop' : node.status, {
    instance: liveness.isOnline(node.hostaddr) ? liveness.instance(node) : undefined,
    answers: answersManager(services, node),
  });
}

function standingOf(node: StorageNode, instance: InstanceView | null): KnownStorageNodeJson['standing'] {
  const standing = instance?.standing;
  if (standing === undefined) return null;
  // In a group there is no replication channel, and every member has each commit.
  const isMember = standing.group.some((member) => member.startsWith(`${colonAddress(node)} ONLINE`));
  const lost = standing.group.filter((member) => member.includes(' UNREACHABLE')).length;
  const lacksMajority = lost > 0 && lost * 2 >= standing.group.length;
  return {
    writable: !standing.superReadOnly,
    replicates: isMember || (standing.receives && standing.applies),
    acknowledges: isMember || standing.acknowledges,
    acknowledgers: standing.acknowledgers,
    stalled: standing.stalled || lacksMajority,
  };
}

/** The cluster without healthy shards and nodes, because large clusters would be unreadable. */
export function withTroubleOnly(cluster: ClusterMapJson): ClusterMapJson {
  return {
    ...cluster,
    shards: cluster.shards.filter(
      ({ health, failover_suspended_until: suspended, nodes }) =>
        health !== 'healthy' ||
        suspended !== null ||
        !nodes.every((node) => storageHealth(node) === 'healthy'),
    ),
    comps: cluster.comps.filter((comp) => serverHealth(comp) !== 'healthy'),
    proxies: cluster.proxies.filter((proxy) => serverHealth(proxy) !== 'healthy'),
  };
}
