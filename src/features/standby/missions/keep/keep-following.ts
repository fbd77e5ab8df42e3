import Value from 'typebox/value';
import { errorText } from '../../../../base/core/errors/kluster-error.ts';
import type { ClusterId } from '../../../../base/core/ids.ts';
import type { Closure } from '../../../../base/core/model.ts';
import { isStaleEpoch } from '../../../../control/jobs/environment.ts';
import type { FollowerFacts, Orders } from '../../core/follow/protocol.ts';
import type { FollowingSeen, Side } from '../../../../base/core/pairs/side.ts';
import { clusterText } from '../../../../base/core/pairs/suitability.ts';
import { enforceClosure, withoutChecks } from '../closure/close.ts';
import { unusedSources } from '../definitions/shard-use.ts';
import { aloneWithFollower, dismissFollower, runFollower } from './follower.ts';
import { changeSide, writeSides, type Scope } from '../pair/sides.ts';

/** In characters. */
const longestProblem = 1000;

export const standbyClosure = ({ peer }: Pick<Side, 'peer'>, isConsistent: boolean): Closure =>
  isConsistent
    ? {
        refuses: 'writes',
        reason: `this cluster is the standby of ${clusterText(peer)}`,
        hint: 'Connect to the primary cluster.',
      }
    : {
        refuses: 'queries',
        reason: `this cluster is the standby of ${clusterText(peer)}, and its copy is not complete yet`,
        hint: 'Connect to the primary cluster, or wait until the standby has caught up.',
      };

const ordersOf = ({ isStopped, delaySeconds, following }: Side, unused: number[]): Orders =>
  isStopped
    ? { goal: 'pause' }
    : { goal: 'follow', delayMs: delaySeconds * 1000, isClosed: following?.isConsistent !== true, unused };

const inMs = (microseconds: number | null): number | null =>
  microseconds === null ? null : Math.floor(microseconds / 1000);

/** Figures that the follower does not know stay as they were. */
const withFacts = (before: FollowingSeen, facts: FollowerFacts): FollowingSeen => ({
  at: Date.now(),
  receivedUntil: inMs(facts.receivedUntil) ?? before.receivedUntil,
  appliedUntil: inMs(facts.appliedUntil) ?? before.appliedUntil,
  lagMs: facts.lagMs,
  spoolBytes: facts.spoolBytes,
  isConsistent: facts.isConsistent ?? before.isConsistent,
  problem: facts.problem,
  metadataGtids: facts.metadata?.gtids ?? before.metadataGtids ?? '',
});

/** `at` moves only when it has answered. */
function seenNow(side: Side, facts: FollowerFacts | null, problem: string | null): FollowingSeen {
  const before = side.following ?? {
    at: Date.now(),
    receivedUntil: null,
    appliedUntil: null,
    lagMs: null,
    spoolBytes: 0,
    isConsistent: false,
    problem: null,
  };
  const isCopied = side.shards.every(({ state }) => state === 'following');
  const now = facts === null ? { ...before, lagMs: null } : withFacts(before, facts);
  return {
    ...now,
    lagMs: now.lagMs ?? (now.appliedUntil === null ? null : Math.max(0, Date.now() - now.appliedUntil)),
    isConsistent: isCopied && now.isConsistent,
    problem: (problem ?? facts?.problem)?.slice(0, longestProblem) ?? null,
  };
}

/** A job may have changed the side since it was read. Then the figures are old, and the cluster may even be open. */
async function store(scope: Scope, side: Side, following: FollowingSeen): Promise<void> {
  const { clusters, closures } = scope.services.catalog;
  const { cluster } = side;
  const closure = standbyClosure(side, following.isConsistent);
  const isNew = await writeSides(scope, async (sides, sql) => {
    const now = await sides.lock(sql, cluster);
    const essence = ({ pair, role, term, state, shards }: Side) => ({ pair, role, term, state, shards });
    if (now === undefined || !Value.Equal(essence(now), essence(side))) return false;
    await sides.change(sql, cluster, {
      following,
      ...(following.isConsistent && side.state === 'creating' && { state: 'running' }),
    });
    if ((await clusters.find(sql, cluster))?.closure?.refuses === closure.refuses) return false;
    await closures.set(sql, cluster, closure);
    return true;
  });
  if (isNew) await withoutChecks(scope, cluster, () => enforceClosure(scope, cluster, false));
}

/** In ms; each change of a side is several KB in the binary log of the metadata, so similar figures are stored only this often. */
const storeMs = 4000;

function isNews(before: FollowingSeen | null, now: FollowingSeen): boolean {
  if (before?.isConsistent !== now.isConsistent || before.problem !== now.problem) return true;
  const [lag, formerLag] = [now.lagMs ?? 0, before.lagMs ?? 0];
  return (
    Math.abs(now.at - before.at) >= storeMs || Math.abs(lag - formerLag) > Math.max(1000, formerLag / 10)
  );
}

/** Why a standby needs `copy_standby_shards` before it can be consistent; null if it does not. */
export function missingCopy({ shards, peer }: Side, facts: FollowerFacts | null): string | null {
  const added = peer.shards.find((shard) => !shards.some((pair) => pair.peer === shard.id));
  return (
    facts?.shards.find((shard) => shard.lost !== null)?.lost ??
    (added === undefined ? null : `the primary cluster has got ${added.name} meanwhile`)
  );
}

/** A side, and what its follower has said about it. */
interface Kept {
  readonly side: Side;
  readonly facts: FollowerFacts | null;
}

/**
 * Keeps the follower of a standby running as the side says, stores its progress, and lets the compute nodes answer queries
 * while the standby is consistent.
 * @returns null in the states of jobs, in which it does nothing
 */
export function keepSide(scope: Scope, cluster: ClusterId, stores: 'always' | 'news'): Promise<Kept | null> {
  return aloneWithFollower(scope, cluster, async (side) => {
    const { role, state, isStopped } = side;
    // `create_rcr` lets it begin when it cannot be undone any more.
    const isKept = state === 'running' || state === 'alone' || (state === 'creating' && !isStopped);
    if (!isKept) return null;
    if (role === 'primary') return dismissFollower(scope, cluster).then(() => ({ side, facts: null }));
    let facts: FollowerFacts | null = null;
    let problem: string | null = null;
    try {
      const orders = ordersOf(side, await unusedSources(scope, side));
      facts = await runFollower(scope, side, { orders, waitMs: 0 });
    } catch (error) {
      if (scope.signal.aborted || isStaleEpoch(error)) throw error;
      problem = errorText(error);
    }
    const seen = seenNow(side, facts, problem);
    if (stores === 'always' || isNews(side.following, seen)) await store(scope, side, seen);
    if (state === 'creating' && missingCopy(side, facts) !== null)
      await changeSide(scope, cluster, { state: 'running' }, { states: ['creating'] });
    return { side, facts };
  });
}

/** For a job that has changed the side, or waits for the standby. */
export const keepFollowing = async (scope: Scope, cluster: ClusterId): Promise<FollowerFacts | null> =>
  (await keepSide(scope, cluster, 'always'))?.facts ?? null;
