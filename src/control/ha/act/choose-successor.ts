import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../base/core/gtid-set.ts';
import type { JobId } from '../../../base/core/ids.ts';
import { colonAddress, sameAddress, type HaMode, type StorageNode } from '../../../base/core/model.ts';
import { isSameSeries } from '../../../base/core/versions/mysql-versions.ts';
import { compareVersions } from '../../../base/core/versions/version-order.ts';
import type { NodeCheck } from '../observe/observe-node.ts';
import type { NodeAnswer } from '../observe/shard-observation.ts';
import type { Fenced } from './fence.ts';

export interface Candidates {
  readonly haMode: HaMode;
  /** Acknowledgements per commit; used with rbr only. */
  readonly fullsyncLevel: number;
  readonly primary: NodeCheck;
  readonly others: readonly NodeCheck[];
  /** Whether the agent of the node's machine answers; used to explain why the node itself does not answer. */
  isOnline(node: StorageNode): boolean;
  /** Its version of MySQL; undefined if it is unknown. */
  versionOf?(node: StorageNode): string | undefined;
  /** The job that waits to rebuild or delete the node. */
  removerOf?(node: StorageNode): JobId | undefined;
}

const refusal = (code: number, message: string): KlusterError =>
  new KlusterError('switchover_refused', message, { code });

/**
 * Chooses the new primary of a planned switchover: the requested node, otherwise the replica that has
 * received most.
 * Pure.
 * @throws KlusterError switchover_refused with the wire code of the broken rule
 */
export function chooseSuccessor(candidates: Candidates, assigned: StorageNode | null): StorageNode {
  const { primary, others, haMode, fullsyncLevel } = candidates;
  const at = colonAddress(primary.node);
  if (primary.answer === null) {
    throw refusal(
      70_029,
      `the primary ${at} does not answer (${primary.failure ?? 'no reason known'}): ` +
        'a planned switchover needs it. If it does not return, the shard fails over automatically',
    );
  }
  const fit = others.filter((other) => whyUnfit(candidates, other) === null);
  if (assigned !== null) requireFit(candidates, assigned);
  const [first] = fit;
  if (first === undefined) {
    throw refusal(70_006, `no replica can take over: ${reasons(candidates)}`);
  }
  if (haMode === 'rbr' && fit.length < fullsyncLevel) {
    throw refusal(
      70_007,
      `${String(fit.length)} replicas acknowledge the commits of ${at}, and ${String(fullsyncLevel)} are needed ` +
        `also after a switchover: ${reasons(candidates)}`,
    );
  }
  return assigned ?? mostAdvanced(ofOldestSeries(fit, ({ node }) => candidates.versionOf?.(node))).node;
}

/** MySQL supports no replica that is older than its source, and an update can be undone only below an old primary. */
function ofOldestSeries<Node>(
  nodes: readonly Node[],
  versionOf: (node: Node) => string | undefined,
): readonly Node[] {
  const [oldest] = nodes.flatMap((node) => versionOf(node) ?? []).toSorted(compareVersions);
  return nodes.filter((node) => oldest === undefined || isSameSeries(versionOf(node) ?? oldest, oldest));
}

function requireFit(candidates: Candidates, assigned: StorageNode): void {
  const observed = candidates.others.find(({ node }) => node.id === assigned.id);
  const at = colonAddress(assigned);
  if (observed === undefined) {
    throw refusal(70_034, `${at} is not a working replica of the shard`);
  }
  if (observed.answer === null) {
    const failure = observed.failure ?? 'no reason known';
    throw candidates.isOnline(assigned)
      ? refusal(70_021, `no connection to ${at}: ${failure}`)
      : refusal(70_019, `neither ${at} nor the agent of its machine answers: ${failure}`);
  }
  const unfit = whyUnfit(candidates, observed);
  if (unfit !== null) throw refusal(70_177, `${at} ${unfit}`);
}

function reasons(candidates: Candidates): string {
  const unfit = candidates.others.flatMap((other) => {
    const why = whyUnfit(candidates, other);
    return why === null ? [] : [`${colonAddress(other.node)} ${why}`];
  });
  return unfit.length === 0 ? 'there are no others' : unfit.join('; ');
}

/** Why a node cannot become the primary, as the end of a sentence; null if it can. */
function whyUnfit(candidates: Candidates, { node, answer, failure }: NodeCheck): string | null {
  const { haMode, primary } = candidates;
  const remover = candidates.removerOf?.(node);
  if (remover !== undefined) return `will be rebuilt or deleted by job ${String(remover)}`;
  if (answer === null) return `does not answer (${failure ?? 'no reason known'})`;
  return haMode === 'mgr' ? whyNotInGroup(answer) : whyNotInSync(answer, primary.node);
}

function whyNotInGroup({ groupState }: NodeAnswer): string | null {
  return groupState === 'ONLINE' ? null : `is ${groupState} in its group`;
}

function whyNotInSync({ channel, acknowledges }: NodeAnswer, primary: StorageNode): string | null {
  if (channel === null || !sameAddress(channel.source, primary)) return 'does not follow the primary';
  if (!channel.receiverRunning) return 'does not receive from the primary';
  if (!channel.applierRunning) return `does not apply changes: ${channel.error ?? 'its applier is stopped'}`;
  return acknowledges ? null : 'does not acknowledge commits';
}

/**
 * The node whose transactions include those of all others. There may be none while transactions arrive; then
 * the node with the most transactions.
 */
function mostAdvanced(fit: readonly NodeCheck[]): NodeCheck {
  const sets = fit.map((observed) => ({ observed, gtids: GtidSet.parse(observed.answer?.gtids ?? '') }));
  const best = sets.reduce((left, right) => {
    if (right.gtids.contains(left.gtids) && !left.gtids.contains(right.gtids)) return right;
    if (left.gtids.contains(right.gtids)) return left;
    return right.gtids.size > left.gtids.size ? right : left;
  });
  return best.observed;
}

/** The nodes that are able to work as the primary. */
export interface Fitness {
  readonly fit: readonly StorageNode[];
  /** True: fail rather than choose a node that is not fit. */
  readonly required: boolean;
}

interface Proof {
  readonly successor: Fenced;
  /** Replicas that cannot follow the successor, because they have transactions that it lacks. */
  readonly leftOut: readonly Fenced[];
}

/**
 * Chooses a successor that has the transactions of all fenced replicas, of which at least `quorum` must be
 * complete.
 *
 * A former primary that waits for its rebuild may have transactions of its own, so that no node has all. Then
 * the replicas without a source are left out. They have acknowledged nothing of the lost primary, so each of
 * them lowers both the number of replicas and the quorum by one.
 *
 * A node that is not fit is chosen only if there is no other, and never if `fitness.required` is set.
 * @throws KlusterError engine_sql when no node is proved to have all transactions
 */
export function safeSuccessor(fenced: readonly Fenced[], quorum: number, fitness: Fitness): Proof {
  const best = superset(fenced, fitness);
  if (best !== undefined) return { successor: best, leftOut: [] };
  const following = fenced.filter(({ follows }) => follows);
  const leftOut = fenced.filter(({ follows }) => !follows);
  const successor = superset(following, fitness);
  const complete = following.filter(({ isComplete }) => isComplete);
  if (successor !== undefined && complete.length >= quorum - leftOut.length) return { successor, leftOut };
  const sets = fenced.map(({ node, gtids }) => `${colonAddress(node)}: ${gtids.toString()}`);
  throw new KlusterError('engine_sql', `no replica has the transactions of all others: ${sets.join('; ')}`);
}

/** Prefers fit nodes, among these a node that has a source, and then the oldest version. */
function superset(fenced: readonly Fenced[], { fit, required }: Fitness): Fenced | undefined {
  const candidates = fenced.filter(({ gtids }) => fenced.every((other) => gtids.contains(other.gtids)));
  const able = candidates.filter(({ node }) => fit.some(({ id }) => id === node.id));
  const chosen = able.length > 0 || required ? able : candidates;
  const following = chosen.filter(({ follows }) => follows);
  return ofOldestSeries(following.length > 0 ? following : chosen, ({ version }) => version)[0];
}
