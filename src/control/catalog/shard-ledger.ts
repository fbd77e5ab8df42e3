import type { NodeStatus, StorageNode } from '../../base/core/model.ts';
import type { FailoverStep } from './failovers.ts';

/** One step of a failover, or of another change of the roles in a shard. */
export type ShardStep = Omit<FailoverStep, 'shard'>;

/**
 * The record of a shard: its primary, the states of its nodes, and the acknowledgements that its commits have
 * had. Every method fails with stale_epoch when another manager leads, so that an old leader cannot open,
 * bootstrap or record anything.
 */
export interface ShardLedger {
  /** Only checks that this manager still leads. */
  requireLeadership(signal: AbortSignal): Promise<void>;
  isPrimary(node: StorageNode, signal: AbortSignal): Promise<boolean>;
  /** `uuid`: server_uuid of the new primary. `step` is stored in the same transaction. */
  setPrimary(
    node: StorageNode,
    given: { readonly uuid?: string; readonly step?: ShardStep },
    signal: AbortSignal,
  ): Promise<void>;
  setAcknowledgements(acknowledgements: number, step: ShardStep, signal: AbortSignal): Promise<void>;
  addStep(step: ShardStep, signal: AbortSignal): Promise<void>;
  /** Only for a node that has its data, or has never had any. */
  setStatus(node: Pick<StorageNode, 'id'>, status: NodeStatus, signal: AbortSignal): Promise<void>;
  /**
   * Records that the node loses its data from now on. `isAbsentHolder`: the data may be missing on the other
   * nodes, so the node still counts in the proof of a failover.
   */
  beginRebuild(node: Pick<StorageNode, 'id'>, isAbsentHolder: boolean, signal: AbortSignal): Promise<void>;
}
