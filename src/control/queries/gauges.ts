import type { Cluster } from '../../base/core/model.ts';
import type { Sql } from '../catalog/database/sql.ts';
import type { Services } from '../jobs/services.ts';
import type { KnownArchive } from './archive-states.ts';
import { type ClusterTree, type ShardTree } from './cluster-tree.ts';
export interface Sample {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** What the leader has at hand for one answer to Prometheus. */
export interface GaugeSource {
  readonly services: Pick<Services, 'catalog' | 'liveness' | 'shards' | 'logger'>;
  readonly sql: Sql;
  readonly trees: readonly ClusterTree[];
  readonly archives: readonly KnownArchive[];
}

interface GaugeName {
  readonly name: string;
  readonly help: string;
  readonly labelNames: readonly string[];
}

export interface GaugeOf<Facts> extends GaugeName {
  readonly samples: (facts: Facts, source: GaugeSource) => readonly Sample[];
}

/** Gauges whose values come from one read. */
export interface Gauges {
  readonly names: readonly GaugeName[];
  read(source: GaugeSource): Promise<readonly (readonly [name: string, samples: readonly Sample[]])[]>;
}

export function defineGauges<Facts>(
  read: (source: GaugeSource) => Promise<Facts>,
  gauges: readonly GaugeOf<Facts>[],
): Gauges {
  return {
    names: gauges,
    async read(source) {
      const facts = await read(source);
      return gauges.map(({ name, samples }) => [name, samples(facts, source)]);
    },
  };
}

interface ShardOfCluster extends ShardTree {
  readonly cluster: Cluster;
  readonly labels: Readonly<Record<'cluster' | 'shard', string>>;
}

export function shardsOf({ trees }: Pick<GaugeSource, 'trees'>): readonly ShardOfCluster[] {
  return trees.flatMap(({ cluster, shards }) =>
    shards.map((tree) => ({
      ...tree,
      cluster,
      labels: { cluster: cluster.name, shard: tree.shard.name },
    })),
  );
}
