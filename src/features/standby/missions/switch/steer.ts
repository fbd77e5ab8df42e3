import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { sleep } from '../../../../base/core/timing.ts';
import type { FollowerFacts, Orders } from '../../core/follow/protocol.ts';
import type { Side, SideView } from '../../../../base/core/pairs/side.ts';
import { aloneWithFollower, runFollower } from '../keep/follower.ts';
import type { Scope } from '../pair/sides.ts';

export const wrongState = (
  { cluster, role, state }: Pick<SideView, 'cluster' | 'role' | 'state'>,
  rule: string,
): KlusterError =>
  new KlusterError('pair_wrong_state', `${rule}: the ${role} cluster ${String(cluster)} is ${state}`);

const pollMs = 20;
const waitMs = 500;

/**
 * Repeats orders to the follower until `isEnough`, which gets null while the follower starts.
 * @throws KlusterError pair_wrong_state as soon as the side has another role, term or state
 */
export async function steer(
  scope: Scope,
  { cluster, term, state }: Pick<Side, 'cluster' | 'term' | 'state'>,
  orders: Orders,
  isEnough: (facts: FollowerFacts | null) => boolean,
): Promise<FollowerFacts | null> {
  for (;;) {
    const facts = await aloneWithFollower(scope, cluster, (now) => {
      if (now.role !== 'standby' || now.term !== term || now.state !== state)
        throw wrongState(now, 'something else has changed the pair meanwhile');
      return runFollower(scope, now, {
        orders,
        waitMs: orders.goal === 'all' || orders.goal === 'arrived' ? waitMs : 0,
      });
    });
    if (isEnough(facts)) return facts;
    await sleep(pollMs, scope.signal);
  }
}

/** Why the follower does not get on. */
export const obstacleOf = (facts: FollowerFacts | null): string | null =>
  facts?.shards.find(({ lost }) => lost !== null)?.lost ?? facts?.problem ?? null;

/** @throws KlusterError standby_not_consistent */
export function requireWhole({ cluster, shards, following }: Side): void {
  if (following?.isConsistent === true && shards.every(({ state }) => state === 'following')) return;
  throw notConsistent(cluster);
}

export const notConsistent = (cluster: number): KlusterError =>
  new KlusterError(
    'standby_not_consistent',
    `the standby cluster ${String(cluster)} has a copy of a shard or of the definitions that the rest has not caught up with`,
  );
