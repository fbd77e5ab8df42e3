import type { Closure } from '../../core/model.ts';
import { numberOf, type SqlSession } from '../sql.ts';

/** A storage node of a shard in the topology. */
export interface TopologyNode {
  readonly id: number;
  readonly host: string;
  readonly port: number;
  /** Exactly one node per shard accepts writes. */
  readonly primary: boolean;
  /** Its share of the sessions that read from replicas (docs/sql/replicas.md). Default: 0. */
  readonly ro_weight?: number;
}

export interface TopologyShard {
  readonly id: number;
  /** `shard_<n>`. */
  readonly name: string;
  /** The shard is being added or removed: it only has mirrored tables, and nobody reads them there. */
  readonly mirrors_only: boolean;
  readonly nodes: readonly TopologyNode[];
}

/** Everything that a compute node knows about its cluster, at one generation. */
export interface ComputeTopology {
  /** Increases with every change. A compute node refuses a lower one. */
  readonly generation: number;
  readonly cluster_id: number;
  readonly cluster_name: string;
  /** The compute node that receives this topology. */
  readonly comp_id: number;
  readonly comp_name: string;
  /** Absent while the cluster accepts writes. */
  readonly closure?: Closure;
  /** Address of the metadata cluster with the DDL log; null if the compute node must not write to it. */
  readonly metadata: {
    readonly host: string;
    readonly port: number;
    readonly user: string;
    readonly password: string;
    readonly database: string;
  } | null;
  /** The account of compute nodes on the storage nodes. */
  readonly account: { readonly user: string; readonly password: string };
  readonly shards: readonly TopologyShard[];
  /** Machines whose servers must prove their identity, until this time in seconds since 1970. */
  readonly certificates: readonly { readonly host: string; readonly until: number }[];
  readonly comps: readonly {
    readonly id: number;
    readonly name: string;
    readonly host: string;
    readonly port: number;
  }[];
}

/**
 * Replaces the topology of the compute node. Open sessions use the new one from their next statement on. Can
 * be repeated. Needs a superuser session in database `postgres`.
 * @returns the generation that the node has afterwards. If this is higher than that of the topology, the node
 * had it already, and nothing was changed.
 */
export async function applyTopology(session: SqlSession, topology: ComputeTopology): Promise<number> {
  const [known] = await session.rows('SELECT generation FROM kluster.cluster() WHERE generation > $1', [
    topology.generation,
  ]);
  if (known !== undefined) return numberOf(known, 'generation');
  await session.rows('SELECT kluster.set_topology($1::jsonb)', [JSON.stringify(topology)]);
  return topology.generation;
}
