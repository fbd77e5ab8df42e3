/** The part of the primary in a planned switch. Its catalog decides: until `decide`, it can open again without asking anybody. */
import { randomUUID } from 'node:crypto';
import { metadataPurpose } from '../../../../control/catalog/compute-access.ts';
import { withOthers } from '../../../../control/catalog/database/with-others.ts';
import {
  definitionsLock,
  lockSettledDefinitions,
} from '../../../../control/catalog/logs/definitions-lock.ts';
import { isDeadlineError, withDeadline } from '../../../../base/core/abort.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import { shardId, type ClusterId } from '../../../../base/core/ids.ts';
import type { Closure } from '../../../../base/core/model.ts';
import { sleep } from '../../../../base/core/timing.ts';
import type { PhaseClock } from '../../../../control/ha/act/phase-clock.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { readShard } from '../../../../control/missions/nodes/shard-now.ts';
import type { Side } from '../../../../base/core/pairs/side.ts';
import { clusterText } from '../../../../base/core/pairs/suitability.ts';
import { storeStart } from '../../engines/mysql/position.ts';
import {
  allOf,
  enforceClosure,
  enforceOpening,
  primaryOf,
  shardsOf,
  withoutChecks,
} from '../closure/close.ts';
import { loggedCluster, metadataPosition } from '../definitions/metadata-log.ts';
import { standbyClosure } from '../keep/keep-following.ts';
import { peerOf, readNote, sideNow, writeSides, type Scope } from '../pair/sides.ts';
import { endPreparedBranches, openGtids } from './last-transactions.ts';
import { startsNote, switchJobNote, type Starts } from './notes.ts';
import { wrongState } from './steer.ts';
import { catchUpCall, hurryCall, takeOverCall, type CaughtUp } from './take-over.ts';

const givenUp = (why: string): KlusterError => new KlusterError('switch_given_up', why);

/** In ms; how long the lag may stay the same before the switch is given up. */
const patienceMs = 30_000;
/** In ms; a standby with this lag is near enough. */
const nearMs = 700;
/** In ms; after so long without progress, any lag that fits the limit is near enough. */
const steadyMs = 3000;
const pollMs = 200;

/** While applications still write: lets the standby come so near that the rest takes little time. */
export async function bringNear(context: Context, side: Side, limitMs: number): Promise<void> {
  const peer = await peerOf(context, side);
  let best = { lagMs: Infinity, at: performance.now() };
  for (;;) {
    const mostMs = performance.now() - best.at > steadyMs ? limitMs : nearMs;
    const { lagMs, problem } = await peer.call(
      hurryCall,
      { term: side.term, nearMs: mostMs },
      context.signal,
    );
    if (lagMs !== null && lagMs < best.lagMs) best = { lagMs, at: performance.now() };
    if (problem === null && (lagMs ?? Infinity) <= mostMs) return;
    if (performance.now() - best.at > patienceMs)
      throw givenUp(`the standby does not catch up: ${problem ?? `its lag stays at ${String(lagMs)} ms`}`);
    context.work({
      doing: problem ?? 'the standby catches up',
      done: 0,
      total: 0,
      ...(lagMs !== null && { lagMs }),
    });
    await sleep(pollMs, context.signal);
  }
}

/** A transaction that has changed a table on a shard could not undo this in a closed cluster. */
async function withoutDefinitions<T>(scope: Scope, id: ClusterId, work: () => Promise<T>): Promise<T> {
  const { catalog } = scope.services;
  const cluster = await loggedCluster(scope, id);
  const lock = definitionsLock(
    (await catalog.nodeAccess(id, scope.signal)).account(metadataPurpose).password,
  );
  try {
    return await withOthers((others) =>
      catalog.database.administer(async (session) => {
        await lockSettledDefinitions(session, cluster, lock);
        return others(work);
      }, scope.signal),
    );
  } catch (error) {
    if (error instanceof KlusterError && error.kind === 'cluster_has_definitions')
      throw givenUp('a transaction with DDL is open in the primary cluster, and does not end');
    throw error;
  }
}

interface Ends {
  readonly shards: readonly { readonly id: number; readonly name: string; readonly gtids: GtidSet }[];
  /** The last transaction of the DDL log. */
  readonly token: string | null;
}

async function closeAndRead(scope: Scope, cluster: ClusterId): Promise<Ends> {
  await enforceClosure(scope, cluster);
  const shards = (await shardsOf(scope, cluster)).map(async (record) => {
    const { id, name } = record.shard;
    const [other] = await endPreparedBranches(scope, record);
    if (other !== undefined)
      throw givenUp(
        `${name} has the prepared transaction ${JSON.stringify(other)} of an application: commit it or roll it back`,
      );
    return {
      id,
      name,
      gtids: GtidSet.parse(await record.access.mysql(primaryOf(record), scope.signal, openGtids)),
    };
  });
  const [ends, { token }] = await Promise.all([allOf(shards), metadataPosition(scope, cluster)]);
  return { shards: ends, token };
}

/** The follower has said that it has everything. This is the proof. */
function requireEverything({ shards, token }: Ends, { applied, starts }: CaughtUp): void {
  for (const { id, name, gtids } of shards) {
    const has = applied.find(({ shard }) => shard === id);
    if (has === undefined || !starts.shards.some(({ own }) => own === id))
      throw givenUp(`the standby has no copy of ${name} yet`);
    const missing = gtids.subtract(GtidSet.parse(has.gtids));
    if (!missing.isEmpty) throw givenUp(`the standby lacks transactions of ${name}: ${missing.toString()}`);
  }
  if (starts.shards.length > shards.length)
    throw givenUp('the standby still has a shard that the primary cluster has deleted');
  if (starts.metadata.token !== token) throw givenUp('the standby lacks the last DDL');
}

const startOf = ({ pair }: Side, term: number): string => `switch-${pair}-${String(term)}`;

function decide(scope: Scope, side: Side, starts: Starts): Promise<void> {
  const { cluster, pair } = side;
  const term = side.term + 1;
  const start = startOf(side, term);
  const shards = starts.shards.map(({ own, peer }) => ({
    own: shardId(own),
    peer,
    state: 'following' as const,
    start,
  }));
  const at = Date.now();
  const following = {
    at,
    receivedUntil: at,
    appliedUntil: at,
    lagMs: 0,
    spoolBytes: 0,
    isConsistent: true,
    problem: null,
  };
  return writeSides(scope, async (sides, sql) => {
    const isClosed = { pair, role: 'primary', term: side.term, states: ['switching'] } as const;
    if (!(await sides.change(sql, cluster, { role: 'standby', term, shards, following }, isClosed)))
      throw givenUp('something else has changed the pair meanwhile');
    await sides.setNote(sql, cluster, startsNote, starts);
    await scope.services.catalog.closures.set(sql, cluster, standbyClosure(side, true));
  });
}

const handingOver = ({ peer }: Side): Closure => ({
  refuses: 'writes',
  reason: `${clusterText(peer)} is becoming the primary cluster`,
  hint: 'Connect again in a moment, to the cluster that accepts writes.',
});

/**
 * Stops the writes, lets the standby apply the rest, and gives up the role. After an error the caller must call `goOn`.
 * @param clock is started when the writes stop
 */
export async function giveUpRole(
  context: Context,
  side: Side,
  limitMs: number,
  clock: PhaseClock,
): Promise<void> {
  const { services } = context;
  const { cluster, term } = side;
  const peer = await peerOf(context, side);
  let closedAt = 0;
  let doing = 'the shards of the primary cluster were still being closed';
  const inTime = <T>(work: (scope: Scope) => Promise<T>): Promise<T> =>
    withDeadline(Math.max(0, closedAt + limitMs - performance.now()), context.signal, (signal) =>
      work({ services, signal }),
    ).catch((error: unknown) => {
      if (context.signal.aborted || !isDeadlineError(error)) throw error;
      throw givenUp(`after ${String(limitMs / 1000)} s without writes, ${doing}`);
    });
  const ends = await withoutDefinitions(context, cluster, () =>
    withoutChecks(context, cluster, async () => {
      closedAt = performance.now();
      clock.start();
      await writeSides(context, async (sides, sql) => {
        const now = await sides.lock(sql, cluster);
        if (now?.state !== 'switching')
          throw wrongState(now ?? side, 'something else has changed the pair meanwhile');
        await services.catalog.closures.set(sql, cluster, handingOver(side));
      });
      context.faultPoint('recorded');
      return inTime((scope) => closeAndRead(scope, cluster));
    }),
  );
  clock.mark('closed');
  context.faultPoint('closed');
  doing = 'the standby had not answered';
  const request = { term, id: randomUUID() };
  const caughtUp = await inTime(async ({ signal }) => {
    for (;;) {
      const answer = await peer.call(catchUpCall, request, signal);
      if (answer.caughtUp !== null) return answer.caughtUp;
      doing = `the standby had not applied everything${answer.problem === null ? '' : `: ${answer.problem}`}`;
    }
  });
  requireEverything(ends, caughtUp);
  clock.mark('applied');
  context.faultPoint('caught-up');
  await decide(context, side, caughtUp.starts);
  clock.mark('decided');
  context.faultPoint('decided');
}

/**
 * Lets a primary that has not given up its role accept writes again.
 * @param state `switching` if the job will try again
 * @returns whether it was closed
 */
export async function goOn(
  scope: Scope,
  cluster: ClusterId,
  state: 'switching' | 'running',
): Promise<boolean> {
  const wasClosed = await writeSides(scope, async (sides, sql) => {
    if (!(await sides.change(sql, cluster, { state }, { role: 'primary', states: ['switching'] })))
      return false;
    if (state === 'running') await sides.setNote(sql, cluster, switchJobNote, undefined);
    return scope.services.catalog.closures.open(sql, cluster);
  });
  if (wasClosed) await enforceOpening(scope, cluster);
  return wasClosed;
}

/** For a former primary. Can be repeated. */
export async function tellSuccessor(scope: Scope, cluster: ClusterId): Promise<void> {
  const side = await sideNow(scope, cluster);
  if (side.role === 'standby' && side.state !== 'promoting' && side.state !== 'deposed')
    await (await peerOf(scope, side)).call(takeOverCall, { term: side.term }, scope.signal);
}

/** Gives the shards of a former primary their positions. Then the watch starts a follower. Can be repeated. */
export async function beginFollowing(scope: Scope, cluster: ClusterId): Promise<void> {
  const { services, signal } = scope;
  const side = await sideNow(scope, cluster);
  const starts = await readNote(scope, cluster, startsNote);
  if (starts === undefined || side.role !== 'standby' || side.state !== 'switching') return;
  const first = { start: startOf(side, side.term), isConsistent: true, metadata: starts.metadata };
  const store = async ({ own, gtids }: Starts['shards'][number]): Promise<void> => {
    const { access, primary } = await readShard(services, shardId(own), signal);
    await access.mysql(primary, signal, (session) => storeStart(session, { ...first, gtids }));
  };
  await allOf(starts.shards.map(store));
  await writeSides(scope, async (sides, sql) => {
    const isFormer = { role: 'standby', term: side.term, states: ['switching'] } as const;
    if (await sides.change(sql, cluster, { state: 'running' }, isFormer))
      await sides.setNote(sql, cluster, startsNote, undefined);
  });
}
