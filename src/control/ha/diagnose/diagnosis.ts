import type { ComputeNode, StorageNode } from '../../../base/core/model.ts';
import type { ShardState } from './shard-states.ts';

export interface RebuildCandidate {
  readonly node: StorageNode;
  /** The fault. A node is soon rebuilt again only for a different cause. */
  readonly cause: string;
}

export interface RebuildAction extends RebuildCandidate {
  readonly kind: 'rebuild';
  /** Candidates to rebuild if the first one was rebuilt without success. */
  readonly others: readonly RebuildCandidate[];
  /** Writes are blocked until then, so a failed rebuild is repeated soon. */
  readonly urgent: boolean;
}

/** Another node replaces `node` as the primary. */
interface Replacement {
  readonly node: StorageNode;
  readonly replicas: readonly StorageNode[];
  /** Number of replicas needed for the proof that one of them has every acknowledged transaction. */
  readonly quorum: number;
}

interface FailOverAction extends Replacement {
  readonly kind: 'fail_over';
  /** Replicas with free disk space; they are preferred. */
  readonly candidates: readonly StorageNode[];
}

/** The primary answers, so it is closed first. */
interface HandOverAction extends Replacement {
  readonly kind: 'hand_over';
  /** Replicas that can become the primary or acknowledge its commits. */
  readonly candidates: readonly StorageNode[];
  /** Number of other nodes that must be able to acknowledge the commits of the successor. */
  readonly acknowledgers: number;
  /** Cancel if a candidate can reach the primary, because its replication will continue soon. */
  readonly unlessReached: boolean;
}

export type ShardAction =
  | { readonly kind: 'close'; readonly node: StorageNode }
  | { readonly kind: 'close_for_clients'; readonly node: StorageNode }
  | { readonly kind: 'open'; readonly node: StorageNode }
  /** Kill its process; the agent restarts it. */
  | { readonly kind: 'kill'; readonly node: StorageNode }
  | { readonly kind: 'commit_nothing'; readonly node: StorageNode }
  | { readonly kind: 'record_primary'; readonly node: StorageNode }
  | { readonly kind: 'bootstrap_group'; readonly node: StorageNode }
  | { readonly kind: 'join_group'; readonly node: StorageNode }
  | { readonly kind: 'leave_group'; readonly node: StorageNode }
  | { readonly kind: 'start_replica'; readonly node: StorageNode }
  | RebuildAction
  | { readonly kind: 'follow'; readonly node: StorageNode; readonly primary: StorageNode }
  | FailOverAction
  | HandOverAction
  | {
      readonly kind: 'set_acknowledgements';
      readonly node: StorageNode;
      /** The number in the catalog. */
      readonly from: number;
      readonly to: number;
    }
  | { readonly kind: 'reroute'; readonly comp: ComputeNode; readonly primary: StorageNode };

export interface Diagnosis {
  readonly state: ShardState;
  /** One sentence for people: the node, the fault, and why this action or none. */
  readonly reason: string;
  readonly action: ShardAction | null;
  /**
   * A second action, submitted in addition: restarting a replica may fail again and again while a rebuild
   * would help.
   */
  readonly rebuild?: RebuildAction;
}

/** The rebuild of one node that is not urgent. */
export function rebuild(node: StorageNode, cause: string): RebuildAction {
  return { kind: 'rebuild', node, cause, others: [], urgent: false };
}
