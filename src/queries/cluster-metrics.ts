import { Gauge, type Metric } from 'prom-client';
import type { ScheduledCluster } from '../backups/catalog/backups.ts';
import { GatheredRead } from '../catalog/database/gathered-read.ts';
import { suspendedUntil, type NoSwitch } from '../catalog/noswitch.ts';
import {
  colonAddress,
  type Cluster,
  type ComputeNode,
  type Machine,
  type StorageNode,
} from '../core/model.ts';
import { archiveLag, type ArchiveStates, type KnownArchive } from '../backups/ha/watch/archive-states.ts';
import type { ImportStatus } from '../imports/core/import-status.ts';
import { importStatus } from '../imports/queries/list-imports.ts';
import type { Services } from '../jobs/services.ts';
import type { PairStatus } from '../standby/core/pair-status.ts';
import { readPairs } from '../standby/queries/list-pairs.ts';
import { pairMetrics } from '../standby/queries/pair-metrics.ts';
import { nodeStatus } from './cluster-map.ts';
import { clusterTrees, type ClusterTree, type ShardTree } from './cluster-tree.ts';

/** In ms, for reading the catalog once. */
const readDeadlineMs = 5000;

type Needed = Pick<Services, 'catalog' | 'liveness' | 'shards' | 'logger'>;

interface Facts {
  readonly archives: readonly KnownArchive[];
  readonly trees: readonly ClusterTree[];
  readonly machines: readonly Machine[];
  readonly suspensions: readonly NoSwitch[];
  /** The newest backup of each cluster. */
  readonly backups: readonly ScheduledCluster[];
  readonly imports: readonly ImportStatus[];
  readonly pairs: readonly PairStatus[];
}

interface Sample {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

interface ClusterMetric {
  readonly name: string;
  readonly help: string;
  readonly labelNames: readonly string[];
  readonly samples: (facts: Facts, services: Needed) => readonly Sample[];
}

interface ShardOfCluster extends ShardTree {
  readonly cluster: Cluster;
  readonly labels: Readonly<Record<'cluster' | 'shard', string>>;
}

function shardsOf({ trees }: Facts): readonly ShardOfCluster[] {
  return trees.flatMap(({ cluster, shards }) =>
    shards.map((tree) => ({
      ...tree,
      cluster,
      labels: { cluster: cluster.name, shard: tree.shard.name },
    })),
  );
}

function upSample(node: StorageNode | ComputeNode, labels: Sample['labels'], services: Needed): Sample {
  const isUp = nodeStatus(services, node).status === 'active';
  return { labels: { ...labels, node: colonAddress(node) }, value: Number(isUp) };
}

/** One sample for each shard with a backup, and one for the metadata server. */
function archiveSamples(facts: Facts, value: (archive: KnownArchive) => number | null): readonly Sample[] {
  const shards = new Map(shardsOf(facts).map(({ shard, labels }) => [shard.id, labels]));
  return facts.archives.flatMap((archive) => {
    const labels =
      archive.shard === null ? { cluster: 'metadata', shard: 'metadata' } : shards.get(archive.shard);
    const found = value(archive);
    return labels === undefined || found === null ? [] : [{ labels, value: found }];
  });
}

/** One sample for each import that has not ended. */
const importMetric = (
  name: string,
  help: string,
  value: (one: ImportStatus) => number | null,
): ClusterMetric => ({
  name,
  help,
  labelNames: ['cluster', 'database'],
  samples: ({ imports, trees }) =>
    imports.flatMap((one) => {
      const cluster = trees.find((tree) => tree.cluster.id === one.cluster_id)?.cluster.name;
      const found = one.ended_at === null ? value(one) : null;
      return cluster === undefined || found === null
        ? []
        : [{ labels: { cluster, database: one.database }, value: found }];
    }),
});

const ofPairs = pairMetrics.map(({ name, help, labels, value }): ClusterMetric => ({
  name,
  help,
  labelNames: ['cluster', 'role', ...(labels === undefined ? [] : ['state'])],
  samples: ({ pairs, trees }) =>
    pairs.flatMap((one) => {
      const cluster = trees.find((tree) => tree.cluster.id === one.cluster_id)?.cluster.name;
      const found = value(one);
      return cluster === undefined || found === null
        ? []
        : [{ labels: { cluster, role: one.role, ...labels?.(one) }, value: found }];
    }),
}));

const metrics: readonly ClusterMetric[] = [
  {
    name: 'kluster_machine_up',
    help: '1 while the agent of the machine answers',
    labelNames: ['machine'],
    samples: ({ machines }, { liveness }) =>
      [...new Set(machines.map(({ hostaddr }) => hostaddr))].map((hostaddr) => ({
        labels: { machine: hostaddr },
        value: Number(liveness.isOnline(hostaddr)),
      })),
  },
  {
    name: 'kluster_shard_problem',
    help: '1 for each shard that is not healthy, with its state (docs/internals/shards.md)',
    labelNames: ['cluster', 'shard', 'state'],
    samples: (facts, { shards }) =>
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
    name: 'kluster_archive_lag_seconds',
    help: 'Age of the newest moment that could be restored if all machines were lost now',
    labelNames: ['cluster', 'shard'],
    samples: (facts) => archiveSamples(facts, archiveLag),
  },
  {
    name: 'kluster_archive_missing_transactions',
    help: 'Transactions that were removed before they were stored: a new backup closes the gap',
    labelNames: ['cluster', 'shard'],
    samples: (facts) => archiveSamples(facts, ({ missing }) => missing),
  },
  {
    name: 'kluster_backup_timestamp_seconds',
    help: 'When the newest backup was taken, in seconds since 1970',
    labelNames: ['cluster'],
    samples: ({ backups }) =>
      backups.map(({ clusterName: cluster, backedUpAt }) => ({
        labels: { cluster },
        value: backedUpAt.getTime() / 1000,
      })),
  },
  {
    name: 'kluster_backup_damaged',
    help: '1 if the test restore of the newest backup has failed',
    labelNames: ['cluster'],
    samples: ({ backups }) =>
      backups.map(({ clusterName: cluster, trial }) => ({
        labels: { cluster },
        value: Number(trial !== null && trial.error !== ''),
      })),
  },
  {
    name: 'kluster_backup_verified_timestamp_seconds',
    help: 'When the test restore of a backup succeeded last, in seconds since 1970',
    labelNames: ['cluster'],
    samples: ({ backups }) =>
      backups.flatMap(({ clusterName: cluster, verifiedAt }) =>
        verifiedAt === null ? [] : [{ labels: { cluster }, value: verifiedAt.getTime() / 1000 }],
      ),
  },
  {
    name: 'kluster_backup_restore_seconds',
    help: 'How long the test restore of the newest backup took',
    labelNames: ['cluster'],
    samples: ({ backups }) =>
      backups.flatMap(({ clusterName: cluster, trial }) =>
        trial?.error === '' ? [{ labels: { cluster }, value: trial.seconds }] : [],
      ),
  },
  importMetric(
    'kluster_import_problem',
    '1 while an import has stopped, or its changes do not flow',
    ({ problem }) => Number(problem !== null),
  ),
  importMetric(
    'kluster_import_lag_seconds',
    'Age of the oldest change that an import has not applied yet, in either direction',
    (one) => one.lag_seconds,
  ),
  importMetric(
    'kluster_import_slot_bytes',
    'WAL that the source keeps for an import',
    (one) => one.slot_bytes,
  ),
  importMetric(
    'kluster_import_slot_limit_bytes',
    'The size of the kept WAL at which an import stops',
    (one) => one.slot_limit_bytes,
  ),
  ...ofPairs,
  {
    name: 'kluster_storage_node_up',
    help: '1 while the storage node and its agent answer; the role source is the primary',
    labelNames: ['cluster', 'shard', 'node', 'role'],
    samples: (facts, services) =>
      shardsOf(facts).flatMap(({ nodes, labels }) =>
        nodes.map((node) => upSample(node, { ...labels, role: node.memberState }, services)),
      ),
  },
  {
    name: 'kluster_compute_node_up',
    help: '1 while the compute node can read from every shard and its machine answers',
    labelNames: ['cluster', 'node'],
    samples: ({ trees }, services) =>
      trees.flatMap(({ cluster, comps }) =>
        comps.map((node) => upSample(node, { cluster: cluster.name }, services)),
      ),
  },
];

/**
 * Metrics of machines, shards and nodes for Prometheus, provided by the leader. All values of a response come
 * from one read of the catalog.
 */
export function clusterMetrics(
  services: Needed,
  archives: Pick<ArchiveStates, 'all'>,
  isLeader: () => boolean,
): readonly Metric[] {
  const reading = new GatheredRead<'all', Facts>(readDeadlineMs, async (_keys, signal) => {
    const { catalog } = services;
    const [trees, rest] = await Promise.all([
      clusterTrees(catalog, signal),
      catalog.database.read(
        async (sql) => ({
          machines: await catalog.machines.list(sql),
          suspensions: await catalog.noSwitches.list(sql, null),
          backups: await catalog.backups.scheduled(sql),
          imports: (await catalog.imports.watched(sql)).map((one) => importStatus(one)),
          pairs: await readPairs(catalog, sql),
        }),
        signal,
      ),
    ]);
    return new Map([['all', { trees, archives: [...archives.all], ...rest }]]);
  });
  return metrics.map(
    ({ name, help, labelNames, samples }) =>
      new Gauge({
        name,
        help,
        labelNames: [...labelNames],
        registers: [],
        async collect() {
          this.reset();
          if (!isLeader()) return;
          try {
            const facts = await reading.get('all', AbortSignal.timeout(readDeadlineMs));
            if (facts === undefined) return;
            for (const { labels, value } of samples(facts, services)) this.set({ ...labels }, value);
          } catch (error) {
            services.logger.warn({ err: error, metric: name }, 'a metric cannot be read');
          }
        },
      }),
  );
}
