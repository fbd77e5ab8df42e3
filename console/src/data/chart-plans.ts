import type {
  ClusterMapJson,
  KnownNodeJson,
  ShardMapJson,
  StorageNodeMapJson,
} from '../../../src/base/client/index.ts';
import type { Figure } from '../../../src/base/core/figures.ts';
import { addressOf } from './live-figures.ts';
import type { Words } from '../words/en.ts';

export type Unit = Figure['unit'];

export interface PlannedLine {
  /** Address of a node or machine. */
  readonly node: string;
  readonly figure: string;
  readonly label: string;
}

export interface PlannedChart {
  readonly title: string;
  readonly unit: Unit;
  readonly lines: readonly PlannedLine[];
}

/** Charts of one node, or of a whole cluster. */
export interface ChartPlan {
  readonly title: string;
  /** The node whose gaps are shown in each chart; null for a cluster. */
  readonly node: string | null;
  readonly charts: readonly PlannedChart[];
}

/** More nodes of a kind would make a chart unreadable and its answer large. */
const mostNodes = 40;

/** @param chosen for example `s4` or `c1`; undefined: the whole cluster */
export function chartPlan(cluster: ClusterMapJson, chosen: string | undefined, words: Words): ChartPlan {
  for (const shard of cluster.shards) {
    const node = shard.nodes.find(({ node_id: id }) => `s${String(id)}` === chosen);
    if (node !== undefined) return storagePlan(shard, node, words);
  }
  const comp = cluster.comps.find(({ comp_id: id }) => `c${String(id)}` === chosen);
  if (comp === undefined) return clusterPlan(cluster, words);
  return {
    title: `${words.map.computeNode} ${comp.comp_name}`,
    node: addressOf(comp),
    charts: computeCharts(comp, words),
  };
}

type Lines = Readonly<Record<string, string>>;

/** Charts of one server; each line is a figure with its label. */
function chartsOf({ hostaddr, port }: KnownNodeJson) {
  const lines = (node: string, labels: Lines): readonly PlannedLine[] =>
    Object.entries(labels).map(([figure, label]) => ({ node, figure, label }));
  return (title: string, unit: Unit, own: Lines, machine: Lines = {}): PlannedChart => ({
    title,
    unit,
    lines: [...lines(`${hostaddr}:${String(port)}`, own), ...lines(hostaddr, machine)],
  });
}

function storagePlan(shard: ShardMapJson, node: StorageNodeMapJson, words: Words): ChartPlan {
  const { titles, lines } = words.figures;
  const chart = chartsOf(node);
  const role = node.role === 'source' ? words.map.primary : words.map.replica;
  return {
    title: `${shard.shard_name}, ${role}`,
    node: addressOf(node),
    charts: [
      chart(titles.transactions, 'per_second', { transactions: lines.committed }),
      chart(titles.statements, 'per_second', { statements: lines.all, slow_statements: lines.slow }),
      chart(titles.rows, 'per_second', { rows_read: lines.read, rows_written: lines.written }),
      chart(titles.sessions, 'count', {
        sessions: lines.open,
        running: lines.running,
        lock_waits: lines.lockWaits,
      }),
      chart(titles.lag, 'seconds', { lag: titles.lag }),
      chart(titles.waitingCommits, 'count', { waiting_commits: titles.waitingCommits }),
      chart(titles.cpu, 'percent', { cpu: lines.server }, { cpu: lines.machine }),
      chart(titles.memory, 'bytes', { memory: lines.server }, { memory: lines.machine }),
      chart(titles.hits, 'percent', { buffer_hits: titles.hits }),
      chart(titles.disk, 'bytes_per_second', {}, { disk_read: lines.read, disk_written: lines.written }),
      chart(titles.space, 'bytes', { size: lines.server, disk_free: lines.free }),
      chart(titles.network, 'bytes_per_second', { received: lines.received, sent: lines.sent }),
    ],
  };
}

function computeCharts(comp: KnownNodeJson, words: Words): readonly PlannedChart[] {
  const { titles, lines } = words.figures;
  const chart = chartsOf(comp);
  return [
    chart(titles.transactions, 'per_second', { transactions: lines.committed, rollbacks: lines.rolledBack }),
    chart(titles.statements, 'per_second', { statements: lines.all, errors: lines.failed }),
    chart(titles.latency, 'milliseconds', { latency_p50: 'p50', latency_p99: 'p99' }),
    chart(titles.errorRate, 'percent', { error_rate: titles.errorRate }),
    chart(titles.sessions, 'count', {
      sessions: lines.open,
      running: lines.running,
      idle_in_transaction: lines.idle,
      waiting: lines.lockWaits,
    }),
    chart(titles.age, 'seconds', { oldest_transaction: titles.age }),
    chart(titles.cpu, 'percent', { cpu: lines.server }, { cpu: lines.machine }),
    chart(titles.memory, 'bytes', { memory: lines.server }, { memory: lines.machine }),
    chart(titles.temporary, 'bytes_per_second', { temporary: titles.temporary }),
    chart(titles.disk, 'bytes_per_second', {}, { disk_read: lines.read, disk_written: lines.written }),
    chart(titles.space, 'bytes', { size: lines.server }, { disk_free: lines.free }),
    chart(titles.network, 'bytes_per_second', {}, { received: lines.received, sent: lines.sent }),
  ];
}

/** One line for each node or machine. */
function clusterPlan({ comps, shards }: ClusterMapJson, words: Words): ChartPlan {
  const { titles } = words.figures;
  const storage = shards.flatMap(({ shard_name: name, nodes }) => nodes.map((node) => ({ name, node })));
  const computeNodes = comps.slice(0, mostNodes).map((comp) => [addressOf(comp), comp.comp_name] as const);
  const primaries = storage
    .filter(({ node }) => node.role === 'source')
    .map(({ name, node }) => [addressOf(node), name] as const);
  const replicas = storage
    .filter(({ node }) => node.role === 'replica')
    .map(({ name, node }) => [addressOf(node), `${name} ${addressOf(node)}`] as const);
  const machines = [
    ...new Set([...comps, ...storage.map(({ node }) => node)].map(({ hostaddr }) => hostaddr)),
  ];
  const places = machines.map((hostaddr) => [hostaddr, hostaddr] as const);
  const chart = (
    title: string,
    unit: Unit,
    figure: string,
    nodes: readonly (readonly [string, string])[],
  ): PlannedChart => ({
    title,
    unit,
    lines: nodes.slice(0, mostNodes).map(([node, label]) => ({ node, figure, label })),
  });
  return {
    title: words.figures.wholeCluster,
    node: null,
    charts: [
      chart(titles.transactions, 'per_second', 'transactions', computeNodes),
      chart(titles.latencyP50, 'milliseconds', 'latency_p50', computeNodes),
      chart(titles.latencyP99, 'milliseconds', 'latency_p99', computeNodes),
      chart(titles.errorRate, 'percent', 'error_rate', computeNodes),
      chart(titles.sessions, 'count', 'sessions', computeNodes),
      chart(titles.writes, 'per_second', 'transactions', primaries),
      chart(titles.lag, 'seconds', 'lag', replicas),
      chart(titles.cpu, 'percent', 'cpu', places),
      chart(titles.free, 'bytes', 'disk_free', places),
    ].filter(({ lines }) => lines.length > 0),
  };
}
