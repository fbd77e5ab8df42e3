import type { EventBodyJson } from './event-json.ts';
import type {
  KnownClusterJson,
  ComputeNodeMapJson,
  KnownMachineJson,
  KnownNodeJson,
  KnownShardJson,
  KnownStorageNodeJson,
} from './topology-json.ts';

/** What is known about the installation at one moment. `judgeCluster` makes the public state of a cluster from it. */
export interface Topology {
  readonly machines: readonly KnownMachineJson[];
  readonly clusters: readonly KnownClusterJson[];
}

/** Replaces the item with this key by what `change` makes of it; undefined removes it. */
function changed<Item, Key extends keyof Item>(
  items: readonly Item[],
  [key, value]: readonly [Key, Item[Key]],
  change: (item: Item | undefined) => Item | undefined,
): readonly Item[] {
  const place = items.findIndex((item) => item[key] === value);
  const now = change(items[place]);
  const rest = now === undefined ? [] : [now];
  return place < 0 ? [...items, ...rest] : items.toSpliced(place, 1, ...rest);
}

/** Of a node that is known from events alone. */
const unknownNode = (hostaddr: string, port: number): Omit<KnownNodeJson, 'status'> => ({
  hostaddr,
  port,
  pid: null,
  engine_version: null,
  datadir: null,
  restarts: 0,
  last_exit: null,
  disk: null,
});

/** `answers` belongs to the status that the node had. */
function withoutCheck<Node extends Omit<KnownNodeJson, 'status'>>(node: Node): Omit<Node, 'answers'> {
  const { answers: _answers, ...rest } = node;
  return rest;
}

const unknownMachine = (hostaddr: string): Omit<KnownMachineJson, 'status'> => ({
  hostaddr,
  roles: [],
  state: 'running',
  total_memory_mb: 0,
  total_cpu_cores: 0,
  port_range: [0, 0],
  instances: 0,
});

const unknownCluster = (id: number): KnownClusterJson => ({
  cluster_id: id,
  cluster_name: '',
  nick_name: '',
  ha_mode: '',
  created_at: '',
  counts: { shards: 0, storage_nodes: 0, comps: 0 },
  shards: [],
  comps: [],
  proxies: [],
});

const unknownShard = (id: number): KnownShardJson => ({
  shard_id: id,
  shard_name: `shard ${String(id)}`,
  state: null,
  reason: null,
  acknowledgements_wanted: 0,
  acknowledgements: 0,
  failover_suspended_until: null,
  nodes: [],
});

function withCounts(cluster: KnownClusterJson): KnownClusterJson {
  const { shards, comps } = cluster;
  const nodes = shards.reduce((sum, shard) => sum + shard.nodes.length, 0);
  return { ...cluster, counts: { shards: shards.length, storage_nodes: nodes, comps: comps.length } };
}

/** A late event of a deleted cluster does not bring it back. */
function withCluster(
  topology: Topology,
  id: number,
  change: (cluster: KnownClusterJson) => KnownClusterJson,
): Topology {
  const clusters = changed(topology.clusters, ['cluster_id', id], (cluster) =>
    cluster === undefined ? undefined : withCounts(change(cluster)),
  );
  return { ...topology, clusters };
}

const withShard = (
  cluster: KnownClusterJson,
  id: number,
  change: (shard: KnownShardJson) => KnownShardJson | undefined,
): KnownClusterJson => ({
  ...cluster,
  shards: changed(cluster.shards, ['shard_id', id], (shard) => change(shard ?? unknownShard(id))),
});

/** The state of the installation after an event. */
function after(topology: Topology, event: EventBodyJson): Topology {
  switch (event.type) {
    case 'machine': {
      const { hostaddr, status } = event;
      const machines = changed(topology.machines, ['hostaddr', hostaddr], (machine) =>
        status === 'gone' ? undefined : { ...(machine ?? unknownMachine(hostaddr)), status },
      );
      return { ...topology, machines };
    }
    case 'cluster': {
      const { nick_name, change } = event;
      const clusters = changed(topology.clusters, ['cluster_id', event.cluster_id], (cluster) =>
        change === 'gone' ? undefined : { ...(cluster ?? unknownCluster(event.cluster_id)), nick_name },
      );
      return { ...topology, clusters };
    }
    case 'shard': {
      const { shard_id: id, shard_name, state, reason } = event;
      return withCluster(topology, event.cluster_id, (cluster) =>
        withShard(cluster, id, (shard) => ({ ...shard, shard_name, state, reason })),
      );
    }
    case 'node': {
      const { shard_id: shard, node_id, hostaddr, port, role, status } = event;
      const change = (node: KnownStorageNodeJson | undefined): KnownStorageNodeJson | undefined =>
        status === 'gone'
          ? undefined
          : // What it did before the change is not true any more.
            {
              ...withoutCheck(node ?? { node_id, ...unknownNode(hostaddr, port) }),
              standing: null,
              role,
              status,
            };
      return withCluster(topology, event.cluster_id, (cluster) =>
        withShard(cluster, shard, (found) => {
          const nodes = changed(found.nodes, ['node_id', node_id], change);
          return nodes.length === 0 ? undefined : { ...found, nodes };
        }),
      );
    }
    case 'comp': {
      const { comp_id, comp_name, hostaddr, port, status } = event;
      const change = (comp: ComputeNodeMapJson | undefined): ComputeNodeMapJson | undefined =>
        status === 'gone'
          ? undefined
          : { ...withoutCheck(comp ?? { comp_id, comp_name, ...unknownNode(hostaddr, port) }), status };
      return withCluster(topology, event.cluster_id, (cluster) => ({
        ...cluster,
        comps: changed(cluster.comps, ['comp_id', comp_id], change),
      }));
    }
    case 'job':
    case 'step':
      return topology;
  }
}

/** The state of the installation after these events, oldest first. An event that it includes already changes nothing. */
export function replayTopology(topology: Topology, events: readonly EventBodyJson[]): Topology {
  return events.reduce(after, topology);
}
