import type { JsonObject } from '../../../src/base/core/json.ts';
import type {
  ClusterJson,
  ComputeNodeJson,
  MetadataNodeJson,
  StorageNodeJson,
} from '../../../src/base/core/api/rest-types.ts';
import type { TestMachine } from '../../support/installation.ts';

/** The state of the installation when a job of the sweep is submitted. */
export interface SweepState {
  /** Null before create_cluster and after delete_cluster. */
  readonly cluster: ClusterJson | null;
  /** A second cluster, needed by some cases only. */
  readonly other: ClusterJson | null;
  readonly metadata: readonly MetadataNodeJson[];
  readonly machines: readonly TestMachine[];
  /** Id of the newest successful job of this type. */
  readonly lastDone: (jobType: string) => number;
}

export interface SweepJob {
  readonly jobType: string;
  readonly paras: JsonObject;
}

/** Cases of the same part share an installation. Cases of different parts are independent. */
export type SweepPart = 'machines' | 'rbr' | 'mgr' | 'proxies' | 'metadata' | 'updates';

export interface ClusterShape {
  readonly shards: number;
  /** Number of nodes of each shard. */
  readonly nodes: number;
  readonly comps: number;
}

/** A job of the sweep. */
export interface MissionCase {
  /** The job type, and if necessary the variant of the job. */
  readonly name: string;
  readonly jobType: string;
  readonly part: SweepPart;
  /** Parameters for the current state. */
  readonly paras: (state: SweepState) => JsonObject;
  /** Cases that must run before this one, unless they have run already. */
  readonly needs?: readonly string[];
  /** Cases whose results this job removes. */
  readonly ends?: readonly string[];
  /** The shape of the cluster after the job, if it changes; null: no cluster. */
  readonly shape?: (before: ClusterShape | null) => ClusterShape | null;
  /** The job may fail because the machine lacks something; it must still leave nothing. */
  readonly mayFail?: true;
  /** A job that runs before without faults. */
  readonly before?: (state: SweepState) => SweepJob | null;
  /**
   * Statements of an application on a compute node: before every attempt, and after it, whatever its result.
   */
  readonly statements?: { readonly before: readonly string[]; readonly after?: readonly string[] };
  /** A job that repairs the cluster afterwards if this one leaves it without a node. */
  readonly after?: (state: SweepState) => SweepJob | null;
}

/** A case for every HA mode. */
export type ModelCase = Omit<MissionCase, 'part'>;

/** Outside of the data directories, which must be empty at the end. */
export const backupDirectory = ([machine]: readonly TestMachine[]): string =>
  `${machine?.dataDirectory ?? ''}-backups`;

export function clusterOf(state: SweepState): ClusterJson {
  if (state.cluster === null) throw new Error('the sweep has no cluster at this point');
  return state.cluster;
}

export function shardOf(state: SweepState, which: 'first' | 'last') {
  const found = clusterOf(state).shards.at(which === 'first' ? 0 : -1);
  if (found === undefined) throw new Error('the cluster has no shard');
  return found;
}

/** A replica of the first shard. */
export function replicaOf(state: SweepState): StorageNodeJson {
  const found = shardOf(state, 'first').nodes.findLast(({ role }) => role === 'replica');
  if (found === undefined) throw new Error('the shard has no replica');
  return found;
}

/** The primary of the first shard. */
export function primaryOf(state: SweepState): StorageNodeJson {
  const found = shardOf(state, 'first').nodes.find(({ role }) => role === 'source');
  if (found === undefined) throw new Error('the shard has no primary');
  return found;
}

export function lastCompOf(state: SweepState): ComputeNodeJson {
  const found = clusterOf(state).comps.at(-1);
  if (found === undefined) throw new Error('the cluster has no compute node');
  return found;
}

export const clusterId = (state: SweepState): string => String(clusterOf(state).cluster_id);
export const shardId = (state: SweepState): string => String(shardOf(state, 'first').shard_id);
