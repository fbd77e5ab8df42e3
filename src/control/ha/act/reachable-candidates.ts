import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress, sameAddress, type StorageNode } from '../../../base/core/model.ts';
import type { ShardAction } from '../diagnose/diagnosis.ts';
import type { RepairContext } from './repair-context.ts';

type HandOver = Extract<ShardAction, { kind: 'hand_over' }>;

const reachMs = 2500;

/**
 * The candidates that enough other nodes can reach to acknowledge their commits, as tested by the agents of
 * these nodes. Without this check, a broken network between all nodes would move the primary again and again,
 * and each node would commit transactions of its own.
 * @throws KlusterError agent_refused when there is no such candidate, or when a candidate reaches the primary
 * again and no failover is needed
 */
export async function reachableCandidates(
  context: RepairContext,
  { node: primary, candidates, acknowledgers, unlessReached }: HandOver,
  signal: AbortSignal,
): Promise<readonly StorageNode[]> {
  const failures: string[] = [];
  const reaches = await Promise.all(
    candidates.map(async (node) => {
      const others = [...candidates.filter(({ id }) => id !== node.id), primary];
      const { reached, failure } = await reachedFrom(context, { node, others }, signal);
      if (failure !== null) failures.push(`${colonAddress(node)}: ${failure}`);
      return reached;
    }),
  );
  const reaching = candidates.filter((_, index) => reaches[index]?.some(({ id }) => id === primary.id));
  if (unlessReached && reaching.length > 0) {
    throw new KlusterError(
      'agent_refused',
      `${reaching.map(colonAddress).join(', ')} can reach ${colonAddress(primary)} again: waiting until they connect`,
    );
  }
  const proved = candidates.filter(
    (candidate) =>
      reaches.filter((reached) => reached.some((node) => node.id === candidate.id)).length >= acknowledgers,
  );
  if (proved.length > 0) return proved;
  const why = failures.length === 0 ? '' : `; ${failures.join('; ')}`;
  throw new KlusterError(
    'agent_refused',
    `none of ${candidates.map(colonAddress).join(', ')} can be reached by ${String(acknowledgers)} others, ` +
      `so its commits would wait too${why}`,
  );
}

interface Reach {
  readonly reached: readonly StorageNode[];
  /** Why its agent could not be asked. */
  readonly failure: string | null;
}

async function reachedFrom(
  { agents }: RepairContext,
  { node, others }: { readonly node: StorageNode; readonly others: readonly StorageNode[] },
  signal: AbortSignal,
): Promise<Reach> {
  try {
    const targets = others.map(({ hostaddr, port }) => ({ hostaddr, port }));
    const found = await agents.of(node).reached(targets, { signal, deadlineMs: reachMs });
    return {
      reached: others.filter((other) => found.some((target) => sameAddress(target, other))),
      failure: null,
    };
  } catch (error) {
    signal.throwIfAborted();
    return { reached: [], failure: errorText(error) };
  }
}
