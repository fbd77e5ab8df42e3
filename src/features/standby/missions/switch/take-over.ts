/** The part of the standby in a planned switch. It opens only when its primary has recorded that it gives up the role. */
import Type from 'typebox';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { ClusterId } from '../../../../base/core/ids.ts';
import { KeyedMutex } from '../../../../control/jobs/keyed-mutex.ts';
import type { FollowerFacts } from '../../core/follow/protocol.ts';
import { definePeerCall } from '../../../../base/core/pairs/peer.ts';
import type { Side, SideState } from '../../../../base/core/pairs/side.ts';
import { enforceOpening, primaryOf, shardsOf } from '../closure/close.ts';
import { openGtids } from './last-transactions.ts';
import { metadataPosition } from '../definitions/metadata-log.ts';
import { takeOverDefinitions, type TakeOver } from '../definitions/take-over.ts';
import { endFollower } from '../keep/follower.ts';
import { definePeerHandler, type CallScope } from '../pair/peer-handler.ts';
import { changeSide, sideNow, writeSides, type Scope } from '../pair/sides.ts';
import { Starts, takeOverNote } from './notes.ts';
import { computeObstacle } from './readiness.ts';
import { notConsistent, obstacleOf, requireWhole, steer, wrongState } from './steer.ts';

const CaughtUp = Type.Object({
  /** By the shards of the primary cluster: their transactions that the standby has. */
  applied: Type.Array(Type.Object({ shard: Type.Integer(), gtids: Type.String() })),
  /** For the caller. */
  starts: Starts,
});
export type CaughtUp = Type.Static<typeof CaughtUp>;

const Progress = Type.Object({
  lagMs: Type.Union([Type.Number(), Type.Null()]),
  problem: Type.Union([Type.String(), Type.Null()]),
});

/** The standby follows without its delay, until the switch has ended. */
export const hurryCall = definePeerCall({
  name: 'hurry',
  change: null,
  /** With at most this lag it also checks its compute nodes. */
  request: Type.Object({ term: Type.Integer(), nearMs: Type.Number() }),
  answer: Progress,
  deadlineMs: 15_000,
});

/** The standby applies all that its primary had committed when the first call with this id came. */
export const catchUpCall = definePeerCall({
  name: 'catch-up',
  change: 'prepare the standby for a switch',
  request: Type.Object({ term: Type.Integer(), id: Type.String() }),
  /** Null: not yet. */
  answer: Type.Object({ ...Progress.properties, caughtUp: Type.Union([CaughtUp, Type.Null()]) }),
  deadlineMs: 15_000,
});

/** In ms; then the caller gets the progress. */
const sliceMs = 1500;

/** Keeps the watch from giving other orders to the follower. */
async function joinSwitch(scope: CallScope, term: number): Promise<Side> {
  const { side } = scope;
  const state = 'switching';
  if (side.isStopped) throw new KlusterError('pair_wrong_state', 'the standby is stopped: start it first');
  requireWhole(side);
  if (side.role === 'standby' && side.term === term && side.state === state) return side;
  const problem = side.following?.problem ?? null;
  if (side.delaySeconds > 0 && problem !== null)
    throw new KlusterError(
      'pair_wrong_state',
      `the standby keeps its delay, because it could not catch up: ${problem}`,
    );
  const mayBegin = { role: 'standby', term, states: ['running', state] } as const;
  if (await changeSide(scope, side.cluster, { state, peer: { ...side.peer, state } }, mayBegin))
    return { ...side, state };
  throw wrongState(await sideNow(scope, side.cluster), 'a switch needs a standby that follows');
}

export const hurryHandler = definePeerHandler(hurryCall, async (scope, { term, nearMs }) => {
  const side = await joinSwitch(scope, term);
  // Not the goal `all`: a follower that has reached it closes its connections, and opening them would prolong the pause.
  const facts = await steer(scope, side, { goal: 'follow', delayMs: 0 }, () => true);
  if (facts?.isConsistent === false) throw notConsistent(side.cluster);
  const lagMs = facts?.lagMs ?? null;
  const isNear = obstacleOf(facts) === null && lagMs !== null && lagMs <= nearMs;
  return {
    lagMs,
    problem: isNear ? await computeObstacle(scope, side.cluster, 'all DDL') : obstacleOf(facts),
  };
});

export const catchUpHandler = definePeerHandler(catchUpCall, async (scope, { term, id }) => {
  const side = await joinSwitch(scope, term);
  const since = performance.now();
  const isEnough = (facts: FollowerFacts | null): boolean =>
    facts?.hasReached === true || performance.now() - since > sliceMs;
  const facts = await steer(scope, side, { goal: 'all', id }, isEnough);
  const caughtUp = facts?.hasReached === true ? await positionsOf(scope, side, facts) : null;
  return { caughtUp, lagMs: facts?.lagMs ?? null, problem: obstacleOf(facts) };
});

async function positionsOf(scope: Scope, side: Side, facts: FollowerFacts): Promise<CaughtUp> {
  if (facts.isConsistent !== true) throw notConsistent(side.cluster);
  const shards = (await shardsOf(scope, side.cluster)).map(async (record) => {
    const { id, name } = record.shard;
    const pair = side.shards.find(({ own }) => own === id);
    if (pair === undefined)
      throw new KlusterError('pair_wrong_state', `${name} of the standby is being added or deleted`);
    return {
      own: pair.peer,
      peer: id,
      gtids: await record.access.mysql(primaryOf(record), scope.signal, openGtids),
    };
  });
  const [own, metadata] = await Promise.all([Promise.all(shards), metadataPosition(scope, side.cluster)]);
  const applied = facts.shards.map(({ source, gtids }) => ({ shard: source, gtids: gtids ?? '' }));
  return { applied, starts: { shards: own, metadata } };
}

const turns = new KeyedMutex();

interface Opening extends TakeOver {
  readonly term: number;
  readonly state: SideState;
  readonly reached?: (place: string) => void;
}

/** Makes a standby in the state `promoting` the primary. Can be repeated. */
export function becomePrimaryCluster(scope: Scope, { cluster, pair }: Side, opening: Opening): Promise<void> {
  const { term, state, reached } = opening;
  return turns.run(`${pair} ${String(cluster)}`, async () => {
    const side = await sideNow(scope, cluster);
    if (side.term < term) {
      if (side.state !== 'promoting') throw wrongState(side, 'the cluster cannot open');
      await endFollower(scope, cluster);
      reached?.('shut-out');
      await takeOverDefinitions(scope, side, opening);
      reached?.('defined');
      await writeSides(scope, async (sides, sql) => {
        if (((await sides.lock(sql, cluster))?.peer.term ?? 0) > term)
          throw wrongState(side, 'the other cluster was promoted meanwhile');
        const change = {
          role: 'primary',
          term,
          state,
          isStopped: false,
          ...(state === 'alone' && { following: null }),
        } as const;
        if (!(await sides.change(sql, cluster, change, { pair, role: 'standby', states: ['promoting'] })))
          throw wrongState(side, 'something else has changed the pair meanwhile');
        await sides.setNote(sql, cluster, takeOverNote, undefined);
        await scope.services.catalog.closures.open(sql, cluster);
      });
      reached?.('recorded');
    }
    await enforceOpening(scope, cluster);
  });
}

/** Call it only with the proof that the peer has become the standby of this term. Can be repeated. */
export async function takeOver(scope: Scope, cluster: ClusterId, term: number): Promise<void> {
  const side = await writeSides(scope, async (sides, sql) => {
    const now = await sides.lock(sql, cluster);
    if (now === undefined || now.term >= term || (await sides.note(sql, cluster, takeOverNote)) === term)
      return now;
    const mayOpen = { role: 'standby', term: term - 1, states: ['running', 'switching'] } as const;
    if (!(await sides.change(sql, cluster, { state: 'promoting' }, mayOpen)))
      throw wrongState(now, 'the standby cannot take the role of the primary');
    await sides.setNote(sql, cluster, takeOverNote, term);
    return now;
  });
  if (side !== undefined)
    await becomePrimaryCluster(scope, side, { term, state: 'running', sequenceGap: 0, spans: [] });
}

export const takeOverCall = definePeerCall({
  name: 'take-over',
  change: 'make the standby the primary cluster',
  request: Type.Object({ term: Type.Integer() }),
  answer: Type.Null(),
  deadlineMs: 20_000,
});

export const takeOverHandler = definePeerHandler(takeOverCall, async (scope, { term }) => {
  await takeOver(scope, scope.side.cluster, term);
  return null;
});
