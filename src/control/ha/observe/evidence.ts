import { GtidSet } from '../../../base/core/gtid-set.ts';
import { sameAddress, type StorageNode } from '../../../base/core/model.ts';
import { diskTrouble } from './disk-report.ts';
import { isCutOff } from './contact.ts';
import type { NodeAnswer, NodeObservation, ShardObservation } from './shard-observation.ts';

export interface Answered {
  readonly node: StorageNode;
  readonly answer: NodeAnswer;
}

export function answered(nodes: readonly Pick<NodeObservation, 'node' | 'answer'>[]): readonly Answered[] {
  return nodes.flatMap(({ node, answer }) => (answer === null ? [] : [{ node, answer }]));
}

/** Whether a replica may lack transactions that it has acknowledged. Without a source it has acknowledged none. */
export const mayHaveLost = ({ answer }: Answered): boolean =>
  answer.relayLoss !== null && answer.channel !== null;

/** Whether the applier has stopped with an error. */
export function isBroken(answer: NodeAnswer | null): boolean {
  const channel = answer?.channel ?? null;
  return channel !== null && channel.applierError !== null && !channel.applierRunning;
}

export const errantOf = (replica: Answered, primary: Answered): GtidSet =>
  GtidSet.parse(replica.answer.gtids).subtract(GtidSet.parse(primary.answer.gtids));

/** Transactions that a replica has not received from the primary: somebody wrote to the replica. */
export function ownTransactions(replica: Answered, primary: Answered): GtidSet {
  const { channel } = replica.answer;
  if (channel === null || !sameAddress(channel.source, primary.node)) return GtidSet.empty;
  // Transactions of the primary itself are ignored: they may have arrived after the primary was asked.
  return errantOf(replica, primary).notOf(primary.answer.serverUuid);
}

/**
 * For mgr: the transactions of a node that keep it out of its group. A group writes with its own UUID, so transactions
 * with the UUID of a node were written while the node was outside.
 */
export function writtenOutsideGroup({ answer }: Answered, online: readonly Answered[]): GtidSet {
  const lacked = online.reduce(
    (rest, member) => rest.subtract(GtidSet.parse(member.answer.gtids)),
    GtidSet.parse(answer.gtids),
  );
  return lacked.subtract(lacked.notOf(answer.serverUuid));
}

/**
 * Whether replication has stopped with an error, or somebody wrote to the replica. In general only a rebuild
 * repairs this.
 */
export function isSpoilt(
  { node, answer }: Pick<NodeObservation, 'node' | 'answer'>,
  primary: Answered | undefined,
): boolean {
  if (answer === null || isBroken(answer)) return answer !== null;
  if (primary === undefined || node.id === primary.node.id) return false;
  return !ownTransactions({ node, answer }, primary).isEmpty;
}

/** The data that decides about acknowledgements in an rbr shard. */
export type Acknowledging = Pick<
  ShardObservation,
  'haMode' | 'nodes' | 'fullsyncLevel' | 'acknowledgements' | 'degrade' | 'starvedMs'
>;

/** Replicas that answer the manager, can write, and acknowledge what they receive from this primary. */
export function acknowledgingReplicas(
  { nodes }: Pick<Acknowledging, 'nodes'>,
  primary: Answered,
): readonly NodeObservation[] {
  return nodes.filter((observed) => {
    const { node, answer } = observed;
    return (
      node.id !== primary.node.id &&
      diskTrouble(observed) === null &&
      answer !== null &&
      answer.acknowledges &&
      answer.channel !== null &&
      answer.channel.receiverRunning &&
      sameAddress(answer.channel.source, primary.node)
    );
  });
}

/**
 * Number of acknowledgements that new commits need. If degrading was turned off for a degraded shard, new
 * commits need the full number again. Older commits still have only the lower number.
 */
export function demanded({
  fullsyncLevel,
  acknowledgements: certain,
  degrade,
}: Pick<ShardObservation, 'fullsyncLevel' | 'acknowledgements' | 'degrade'>): number {
  return degrade.enabled ? certain : fullsyncLevel;
}

/** Number of acknowledgements that commits on this primary wait for, or will wait for once it is open. */
export function needed(shard: Acknowledging, { answer }: Answered): number {
  return answer.superReadOnly ? demanded(shard) : answer.acknowledgements;
}

/**
 * Whether commits get too few acknowledgements, or would get too few on a closed primary. The primary counts
 * connected replicas, including hung ones. So if commits wait, only replicas count that also answer the
 * manager. If no commit waits, it does not matter whether the manager reaches the replicas.
 */
export function isStarved(shard: Acknowledging, primary: Answered): boolean {
  if (shard.haMode !== 'rbr') return false;
  const { acknowledgers, commitsWaiting } = primary.answer;
  const wanted = needed(shard, primary);
  if (acknowledgers < wanted) return true;
  return commitsWaiting > 0 && acknowledgingReplicas(shard, primary).length < wanted;
}

/** The data that decides whether a primary is isolated. */
export type Isolating = Pick<ShardObservation, 'haMode' | 'nodes' | 'acknowledgements'>;

export function cutOffReplicas({ nodes }: Isolating, primary: Answered): readonly Answered[] {
  return answered(nodes).filter(
    ({ node, answer }) => node.id !== primary.node.id && isCutOff(answer, primary.node),
  );
}

/**
 * Whether a primary that answers the manager has lost so many replicas that commits cannot be acknowledged.
 * Only replicas that answer and try to receive count as lost: others may still be in contact.
 */
export function isIsolated(shard: Isolating, primary: Answered): boolean {
  const { haMode, nodes, acknowledgements } = shard;
  if (haMode !== 'rbr' || acknowledgements === 0) return false;
  const cutOff = cutOffReplicas(shard, primary).length;
  return cutOff > 0 && nodes.length - 1 - cutOff < acknowledgements;
}
