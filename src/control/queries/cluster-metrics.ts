import { Gauge, type Metric } from 'prom-client';
import { GatheredRead } from '../catalog/database/gathered-read.ts';
import { suspendedUntil, type NoSwitch } from '../catalog/noswitch.ts';
import {
  colonAddress,
  isExcused,
  type ComputeNode,
  type Machine,
  type StorageNode,
} from '../../base/core/model.ts';
import type { ArchiveStates } from './archive-states.ts';
import { nodeStatus } from './cluster-map.ts';
import { clusterTrees, type ClusterTree } from './cluster-tree.ts';
import {
  defineGauges,
  shardsOf,
  type GaugeOf,
  type Gauges,
  type GaugeSource,
  type Sample,
} from './gauges.ts';

/** In ms, for reading the catalog once. */
const readDeadlineMs = 5000;

type Needed = GaugeSource['services'];

interface Facts {
  readonly trees: readonly ClusterTree[];
  readonly machines: readonly Machine[];
  readonly suspensions: readonly NoSwitch[];
}

function upSample(node: StorageNode | ComputeNode, labels: Sample['labels'], services: Needed): Sample {
  const isUp = nodeStatus(services, node).status === 'active';
  return { labels: { ...labels, node: colonAddress(node) }, value: Number(isUp) };
}

const metrics: readonly GaugeOf<Facts>[] = [
  {
    name: 'kluster_machine_up',
    help: '1 while the agent of the machine answers',
    labelNames: ['machine'],
    samples: ({ machines }, { services: { liveness } }) =>
      [...new Set(machines.map(({ hostaddr }) => hostaddr))].map((hostaddr) => ({
        labels: { machine: hostaddr },
        value: Number(liveness.isOnline(hostaddr)),
      })),
  },
  {
    name: 'kluster_machine_drained',
    help: '1 while a drain holds back the alarms of the machine. Absent otherwise',
    labelNames: ['machine'],
    samples: ({ machines }) =>
      [...new Set(machines.filter((machine) => isExcused(machine)).map(({ hostaddr }) => hostaddr))].map(
        (machine) => ({ labels: { machine }, value: 1 }),
      ),
  },
  {
    name: 'kluster_shard_problem',
    help: '1 for each shard that is not healthy, with its state (docs/internals/shards.md)',
    labelNames: ['cluster', 'shard', 'state'],
    samples: (facts, { services: { shards } }) =>
      shardsOf(facts).flatMap(({ shard, labels }) => {
        const state = shards.lastDiagnosis(shard.id)?.state ?? 'healthy';
        return state === 'healthy' ? [] : [{ labels: { ...labels, state }, value: 1 }];
      }),
  },
  {
    name: 'kluster_shard_acknowledgements',
    help: 'Number of replicas that have acknowledged every commit of the shard',
    labelNames: ['cluster', 'shard'],
    samples: (facts) =>
      shardsOf(facts).map(({ shard, labels }) => ({ labels, value: shard.acknowledgements })),
  },
  {
    name: 'kluster_shard_acknowledgements_wanted',
    help: 'Number of replicas that commits of the shard should wait for (fullsync_level)',
    labelNames: ['cluster', 'shard'],
    samples: (facts) => shardsOf(facts).map(({ shard, labels }) => ({ labels, value: shard.fullsyncLevel })),
  },
  {
    name: 'kluster_shard_failover_suspended',
    help: '1 while automatic failover of the shard is suspended (set_noswitch)',
    labelNames: ['cluster', 'shard'],
    samples: (facts) =>
      shardsOf(facts).map(({ shard, labels }) => ({
        labels,
        value: Number(suspendedUntil(facts.suspensions, shard) !== null),
      })),
  },
  {
    name: 'kluster_storage_node_up',
    help: '1 while the storage node and its agent answer; the role source is the primary',
    labelNames: ['cluster', 'shard', 'node', 'role'],
    samples: (facts, { services }) =>
      shardsOf(facts).flatMap(({ nodes, labels }) =>
        nodes.map((node) => upSample(node, { ...labels, role: node.memberState }, services)),
      ),
  },
  {
    name: 'kluster_compute_node_up',
    help: '1 while the compute node can read from every shard and its machine answers',
    labelNames: ['cluster', 'node'],
    samples: ({ trees }, { services }) =>
      trees.flatMap(({ cluster, comps }) =>
        comps.map((node) => upSample(node, { cluster: cluster.name }, services)),
      ),
  },
];

const ofNodes = defineGauges(
  async ({ services: { catalog }, sql, trees }) => ({
    trees,
    machines: await catalog.machines.list(sql),
    suspensions: await catalog.noSwitches.list(sql, null),
  }),
  metrics,
);

/**
 * Metrics of machines, shards and nodes for Prometheus, provided by the leader. All values of a response come
 * from one read of the catalog.
 */
export function clusterMetrics(
  services: Needed,
  archives: Pick<ArchiveStates, 'all'>,
  isLeader: () => boolean,
  ofFeatures: readonly Gauges[],
): readonly Metric[] {
  const all = [ofNodes, ...ofFeatures];
  const reading = new GatheredRead<string, readonly Sample[]>(readDeadlineMs, async (_keys, signal) => {
    const trees = await clusterTrees(services.catalog, signal);
    return services.catalog.database.read(async (sql) => {
      const source = { services, sql, trees, archives: [...archives.all] };
      const samples = new Map<string, readonly Sample[]>();
      for (const gauges of all)
        for (const [name, found] of await gauges.read(source)) samples.set(name, found);
      return samples;
    }, signal);
  });
  return all
    .flatMap(({ names }) => names)
    .map(
      ({ name, help, labelNames }) =>
        new Gauge({
          name,
          help,
          labelNames: [...labelNames],
          registers: [],
          async collect() {
            this.reset();
            if (!isLeader()) return;
            try {
              const samples = await reading.get(name, AbortSignal.timeout(readDeadlineMs));
              for (const { labels, value } of samples ?? []) this.set({ ...labels }, value);
            } catch (error) {
              services.logger.warn({ err: error, metric: name }, 'a metric cannot be read');
            }
          },
        }),
    );
}
