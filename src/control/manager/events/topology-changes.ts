import type { EventBodyJson } from '../../../base/core/api/event-json.ts';
import type { Topology } from '../../../base/core/api/replay-topology.ts';
import type {
  ComputeNodeMapJson,
  KnownClusterJson,
  KnownMachineJson,
  KnownStorageNodeJson,
} from '../../../base/core/api/topology-json.ts';
import type { JobChange } from '../../jobs/environment.ts';

interface Compared<Item> {
  readonly before: Item | undefined;
  readonly now: Item | undefined;
}

function* compared<Item>(
  before: readonly Item[],
  now: readonly Item[],
  keyOf: (item: Item) => number | string,
): Generator<Compared<Item>> {
  const old = new Map(before.map((item) => [keyOf(item), item]));
  for (const item of now) {
    yield { before: old.get(keyOf(item)), now: item };
    old.delete(keyOf(item));
  }
  for (const item of old.values()) yield { before: item, now: undefined };
}

/** Events for the differences between two states of the installation, without the health of shards. */
export function topologyChanges(before: Topology, now: Topology): readonly EventBodyJson[] {
  const machines = [...compared(before.machines, now.machines, ({ hostaddr }) => hostaddr)];
  return [...machines.flatMap(machineChange), ...differingClusters(before, now).flatMap(clusterChange)];
}

/** Clusters whose map looks different, including differences without an event. */
export function changedClusters(before: Topology, now: Topology): readonly number[] {
  return differingClusters(before, now).flatMap((pair) => (pair.now ?? pair.before)?.cluster_id ?? []);
}

/** Each state is compared several times. */
const texts = new WeakMap<KnownClusterJson, string>();

function textOf(cluster: KnownClusterJson | undefined): string {
  if (cluster === undefined) return '';
  const text = texts.get(cluster) ?? JSON.stringify(cluster);
  texts.set(cluster, text);
  return text;
}

const differingClusters = (before: Topology, now: Topology): readonly Compared<KnownClusterJson>[] =>
  [...compared(before.clusters, now.clusters, ({ cluster_id: id }) => id)].filter(
    (pair) => textOf(pair.before) !== textOf(pair.now),
  );

function machineChange({ before, now }: Compared<KnownMachineJson>): readonly EventBodyJson[] {
  if (before?.status === now?.status) return [];
  const hostaddr = (now ?? before)?.hostaddr ?? '';
  return [{ type: 'machine', cluster_id: null, hostaddr, status: now?.status ?? 'gone' }];
}

function clusterChange({ before, now }: Compared<KnownClusterJson>): readonly EventBodyJson[] {
  const known = now ?? before;
  if (known === undefined) return [];
  const { cluster_id: id, nick_name: name } = known;
  const told = { type: 'cluster', cluster_id: id, nick_name: name } as const;
  if (now === undefined) return [{ ...told, change: 'gone' }];
  const renamed = before !== undefined && before.nick_name !== name;
  return [
    ...(before === undefined ? [{ ...told, change: 'appeared' } as const] : []),
    ...(renamed ? [{ ...told, change: 'renamed' } as const] : []),
    ...nodeChanges(id, before, now),
    ...[...compared(before?.comps ?? [], now.comps, (comp) => comp.comp_id)].flatMap((pair) =>
      computeNodeChange(id, pair),
    ),
  ];
}

interface PlacedNode extends KnownStorageNodeJson {
  readonly shard_id: number;
}

const placedNodes = (cluster: KnownClusterJson | undefined): readonly PlacedNode[] =>
  (cluster?.shards ?? []).flatMap(({ shard_id, nodes }) => nodes.map((node) => ({ ...node, shard_id })));

function nodeChanges(
  cluster_id: number,
  before: KnownClusterJson | undefined,
  now: KnownClusterJson,
): readonly EventBodyJson[] {
  const pairs = [...compared(placedNodes(before), placedNodes(now), ({ node_id: id }) => id)];
  return pairs.flatMap((pair) => {
    const node = pair.now ?? pair.before;
    if (node === undefined) return [];
    if (pair.before?.status === pair.now?.status && pair.before?.role === pair.now?.role) return [];
    const { shard_id, node_id, hostaddr, port, role } = node;
    const status = pair.now?.status ?? 'gone';
    return { type: 'node', cluster_id, shard_id, node_id, hostaddr, port, role, status } as const;
  });
}

function computeNodeChange(
  cluster_id: number,
  { before, now }: Compared<ComputeNodeMapJson>,
): readonly EventBodyJson[] {
  const comp = now ?? before;
  if (comp === undefined || before?.status === now?.status) return [];
  const { comp_id, comp_name, hostaddr, port } = comp;
  return [{ type: 'comp', cluster_id, comp_id, comp_name, hostaddr, port, status: now?.status ?? 'gone' }];
}

/** The cluster that a job has locked. */
function clusterOf(locks: readonly string[]): number | null {
  const [, id] = locks.map((lock) => /^cluster:(\d+)$/.exec(lock)).find((match) => match !== null) ?? [];
  return id === undefined ? null : Number(id);
}

/** The events of a job for the log of the installation. */
export function jobChanges({ job, locks, events }: JobChange): readonly EventBodyJson[] {
  const { clusters } = job;
  const [only = null] = clusters?.length === 1 ? clusters : [];
  const concerned = {
    cluster_id: clusterOf(locks) ?? only,
    ...(clusters !== null && clusters.length > 1 && { clusters }),
  };
  return events.flatMap((event): readonly EventBodyJson[] => {
    switch (event.type) {
      case 'job':
        return [
          {
            type: 'job',
            ...concerned,
            job_id: job.id,
            job_type: job.jobType,
            status: event.status,
            phase: event.phase,
            error: event.error?.message ?? null,
          },
        ];
      case 'step': {
        const { path, title, state, progress } = event;
        return [{ type: 'step', ...concerned, job_id: job.id, path, title, state, progress }];
      }
      case 'note':
      case 'line':
        return [];
    }
  });
}
