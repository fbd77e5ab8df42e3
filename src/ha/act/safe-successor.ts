import { KlusterError } from '../../core/errors/kluster-error.ts';
import { colonAddress, type StorageNode } from '../../core/model.ts';
import type { Fenced } from './fence.ts';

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

/** Prefers fit nodes, and among these a node that has a source. */
function superset(fenced: readonly Fenced[], { fit, required }: Fitness): Fenced | undefined {
  const candidates = fenced.filter(({ gtids }) => fenced.every((other) => gtids.contains(other.gtids)));
  const able = candidates.filter(({ node }) => fit.some(({ id }) => id === node.id));
  const chosen = able.length > 0 || required ? able : candidates;
  return chosen.find(({ follows }) => follows) ?? chosen[0];
}
