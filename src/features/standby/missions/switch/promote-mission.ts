import Type, { type Static } from 'typebox';
import Value from 'typebox/value';
import { unfinishedRequests } from '../../../../control/catalog/jobs.ts';
import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId, type ClusterId } from '../../../../base/core/ids.ts';
import { integer, moment, text } from '../../../../base/core/parameters/fields.ts';
import { parseTime, timeRule, zoneHint } from '../../../../base/core/parameters/time.ts';
import { parasError } from '../../../../base/core/parameters/violation.ts';
import { defineMission } from '../../../../control/jobs/mission.ts';
import { pointOfNoReturn, serial, type RetryPolicy, type Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { requireCluster } from '../../../../control/missions/shard-parameters.ts';
import type { FollowerFacts } from '../../core/follow/protocol.ts';
import { defaultSequenceGap } from '../../core/sequence-gap.ts';
import type { Side } from '../../../../base/core/pairs/side.ts';
import { clusterText } from '../../../../base/core/pairs/suitability.ts';
import { copyShardsJob } from '../copy/findings.ts';
import { codes, namedSide, pairFields } from '../pair/named-side.ts';
import { admitMs } from '../pair/other-jobs.ts';
import { changeSide, peerOf, readNote, sideNow, writeNote, type Scope } from '../pair/sides.ts';
import { deposeCall } from './depose.ts';
import { beginFollowing } from './give-up.ts';
import { arrivedNote, drillNote, takeOverNote, type Arrived } from './notes.ts';
import { cancelIfPossible, outputsOf } from './peer-jobs.ts';
import { computeObstacle } from './readiness.ts';
import { notConsistent, obstacleOf, requireWhole, steer, wrongState } from './steer.ts';
import { becomePrimaryCluster } from './take-over.ts';

const deadlineMs = 120_000;
/** In ms; a delayed standby may have weeks to apply. */
const applyMs = 14 * 86_400_000;
/** In ms; how long the standby waits for the last changes of a primary that still answers. */
const lastChangesMs = 3000;
/** In ms; after this time with a problem an attempt fails, and the job shows why. */
const patienceMs = 30_000;

const promoteParas = Type.Object({
  ...pairFields,
  confirm: text({
    description:
      'The name or nick name of the standby cluster, because writes that have not arrived are left behind.',
    maxLength: 128,
    codes,
    example: 'shop2',
  }),
  until: Type.Optional(
    moment({
      description:
        'For a delayed or stopped standby: later commits are left out. In UTC, or as ISO 8601 with an offset. Default: all that has arrived.',
      codes,
      example: '2026-12-17 12:00:00',
    }),
  ),
  sequence_gap: Type.Optional(
    integer({
      description: `Each sequence skips so many values, which the former primary may have used. Default: ${String(defaultSequenceGap)}.`,
      minimum: 0,
      maximum: 1e15,
      codes,
      example: '1000000',
    }),
  ),
});
type PromoteParas = Static<typeof promoteParas>;

const Prepared = Type.Object({
  cluster: Type.Integer(),
  /** The one that begins. */
  term: Type.Integer(),
  /** An earlier promotion has failed after its point of no return, and may have deposed the primary. */
  isRepeated: Type.Optional(Type.Boolean()),
});

interface Promotion {
  readonly cluster: ClusterId;
  readonly term: number;
  /** In µs since 1970. */
  readonly until: number | null;
  readonly isRepeated: boolean;
}

const momentText = (microseconds: number): string => new Date(microseconds / 1000).toISOString();

function untilOf({ until }: PromoteParas): number | null {
  if (until === undefined) return null;
  const time = parseTime(until);
  if (time === undefined) throw parasError('until', until, timeRule, codes.invalid);
  return time;
}

const tooLate = (applied: number): KlusterError =>
  new KlusterError(
    'standby_too_far',
    `the standby has applied the changes until ${momentText(applied)} already`,
  );

async function promotableSide(scope: Scope, paras: PromoteParas): Promise<Side> {
  const { catalog } = scope.services;
  const named = await namedSide(scope, paras);
  const side = named.role === 'primary' && named.isLocal ? await sideNow(scope, named.peer.cluster) : named;
  if (side.role !== 'standby' || !['running', 'switching', 'promoting'].includes(side.state))
    throw wrongState(side, 'only a standby that has followed can be promoted, at its own site');
  const { name, nickName } = await catalog.database.read(
    (sql) => requireCluster(catalog, sql, side.cluster),
    scope.signal,
  );
  if (paras.confirm !== name && paras.confirm !== nickName)
    throw parasError(
      'confirm',
      paras.confirm,
      `must be the name of the standby cluster: ${nickName}`,
      codes.invalid,
    );
  if (side.peer.role === 'standby' && side.peer.term > side.term)
    throw wrongState(
      side,
      'the other cluster has given up its role in a switch, so this one opens by itself',
    );
  requireWhole(side);
  await requireReachable(scope, side, paras);
  return side;
}

async function requireReachable(scope: Scope, side: Side, paras: PromoteParas): Promise<void> {
  const [until, now] = [untilOf(paras), Date.now() * 1000];
  if (until === null) return;
  if (until > now)
    throw parasError(
      'until',
      paras.until ?? '',
      `must not be in the future${zoneHint(paras.until ?? '')}`,
      codes.invalid,
    );
  // The watch does not see how far a failed promotion has come.
  const arrived = await readNote(scope, side.cluster, arrivedNote);
  const ended = arrived !== undefined && arrived.term > side.term ? (arrived.lastMoment ?? now) : 0;
  const applied = Math.max((side.following?.appliedUntil ?? 0) * 1000, ended);
  if (applied > until) throw tooLate(applied);
}

/** A copy would replace the data of a shard. */
async function cancelCopies(context: Context, cluster: ClusterId): Promise<void> {
  const { catalog } = context.services;
  const copies = await catalog.database.read((sql) => unfinishedRequests(sql, copyShardsJob), context.signal);
  for (const { id, paras } of copies) {
    if (Number(paras['cluster_id']) !== cluster || (await cancelIfPossible(context, id))) continue;
    requireWhole(await sideNow(context, cluster));
    await context.services.jobs.waitFor(id, context.signal);
  }
}

/** Stops the follower from applying changes. Only a goal replaces one whose machine was lost together with the primary's site. */
async function heldFacts(context: Context, side: Side): Promise<FollowerFacts | null> {
  const isKnown = (facts: FollowerFacts | null): boolean => (facts?.isConsistent ?? null) !== null;
  try {
    return await steer(context, side, { goal: 'pause' }, isKnown);
  } catch (error) {
    if (!(error instanceof KlusterError && error.kind === 'agent_unreachable')) throw error;
    return steer(context, side, { goal: 'arrived', until: 0 }, isKnown);
  }
}

/** The delays add up to one or two minutes: enough for a failover, or for giving up a silent agent. */
const urgentRetry: RetryPolicy = { attempts: 120, firstDelayMs: 200, maximumDelayMs: 1000 };

/** Until its end the promotion can be refused, and the primary notices nothing. */
function holdStep({ cluster, term, until, isRepeated }: Promotion): Step<Services> {
  return {
    kind: 'step',
    key: 'hold',
    title: 'check that the standby is consistent',
    deadlineMs,
    retry: urgentRetry,
    async run(context) {
      await beginFollowing(context, cluster);
      await changeSide(
        context,
        cluster,
        { state: 'promoting' },
        { role: 'standby', states: ['running', 'switching'] },
      );
      await cancelCopies(context, cluster);
      const side = await sideNow(context, cluster);
      if (side.state !== 'promoting' || (await readNote(context, cluster, takeOverNote)) !== undefined)
        throw wrongState(side, 'a switch or another job has come first');
      requireWhole(side);
      // An earlier job has ended the follower, and could not open the cluster.
      if ((await readNote(context, cluster, arrivedNote))?.term === term) return null;
      const [facts, obstacle] = await Promise.all([
        heldFacts(context, side),
        computeObstacle(context, cluster, 'no failure'),
      ]);
      if (obstacle !== null) throw new KlusterError('definitions_not_applied', obstacle);
      if (facts?.isConsistent !== true) throw notConsistent(cluster);
      if (until !== null && (facts.appliedUntil ?? 0) > until) throw tooLate(facts.appliedUntil ?? 0);
      return null;
    },
    async undo(context) {
      if (isRepeated || (await readNote(context, cluster, takeOverNote)) !== undefined) return;
      await changeSide(context, cluster, { state: 'running' }, { role: 'standby', states: ['promoting'] });
    },
  };
}

/** @returns whether the primary has stopped taking writes */
async function deposePeer(context: Context, side: Side, term: number): Promise<boolean> {
  try {
    await (await peerOf(context, side)).call(deposeCall, { term }, context.signal);
    return true;
  } catch (error) {
    context.signal.throwIfAborted();
    await context.note(
      `${clusterText(side.peer)} may still accept writes until it reaches this site: keep applications away from it (${errorText(error)})`,
    );
    return false;
  }
}

/** Its shards may be lost although its managers answer, so this waits only briefly. */
async function receiveRest(context: Context, side: Side, until: number | null): Promise<void> {
  const since = performance.now();
  const wanted = until ?? Date.now() * 1000;
  const isEnough = (facts: FollowerFacts | null): boolean =>
    (until === null ? facts?.hasReached === true : (facts?.receivedUntil ?? 0) >= wanted) ||
    performance.now() - since > lastChangesMs;
  await steer(
    context,
    side,
    until === null ? { goal: 'all', id: `promote-${String(context.jobId)}` } : { goal: 'pause' },
    isEnough,
  );
}

async function applyArrived(context: Context, side: Side, { term, until }: Promotion): Promise<Arrived> {
  let worked = { at: performance.now(), progress: '' };
  const facts = await steer(context, side, { goal: 'arrived', until }, (now) => {
    if (now?.hasReached === true) return true;
    const obstacle = obstacleOf(now);
    context.work({
      doing: 'applying what has arrived',
      done: now?.transactions ?? 0,
      total: 0,
      unit: 'rows',
    });
    // A lost primary is always a problem, which does not keep the follower from applying.
    const progress = [now?.transactions, now?.appliedUntil].join();
    if (obstacle === null || progress !== worked.progress) worked = { at: performance.now(), progress };
    else if (performance.now() - worked.at > patienceMs)
      throw new KlusterError('pair_wrong_state', `the standby cannot apply what has arrived: ${obstacle}`);
    return false;
  });
  if (facts?.isConsistent !== true) throw notConsistent(side.cluster);
  const shards = facts.shards.flatMap(({ source, gtids }) =>
    gtids === null ? [] : [{ peer: source, gtids }],
  );
  // A follower on another machine knows only the time of the last change.
  const seen = (side.following?.appliedUntil ?? 0) * 1000;
  const lastMoment = Math.max(facts.appliedUntil ?? 0, seen);
  const received = Math.min((side.following?.receivedUntil ?? 0) * 1000, until ?? Infinity);
  if (received - lastMoment > lastChangesMs * 1000)
    await context.note(
      `changes until ${momentText(received)} had arrived, but could not be applied: ${obstacleOf(facts) ?? 'the machine that had stored them is lost'}`,
    );
  return { term, lastMoment: lastMoment || null, shards, spans: facts.spans };
}

const Applied = Type.Object({ last_moment: Type.Union([Type.String(), Type.Null()]) });

function applyStep(promotion: Promotion): Step<Services> {
  const { cluster, term, until } = promotion;
  return {
    kind: 'step',
    key: 'apply',
    title: 'close the primary cluster if it answers, and apply what has arrived',
    weight: 3,
    deadlineMs: applyMs,
    async run(context): Promise<Static<typeof Applied>> {
      await writeNote(context, cluster, drillNote, undefined);
      let arrived = await readNote(context, cluster, arrivedNote);
      if (arrived?.term !== term) {
        const side = await sideNow(context, cluster);
        if (await deposePeer(context, side, term)) await receiveRest(context, side, until);
        context.faultPoint('deposed');
        arrived = await applyArrived(context, side, promotion);
        await writeNote(context, cluster, arrivedNote, arrived);
      }
      const last = arrived.lastMoment === null ? null : momentText(arrived.lastMoment);
      await context.note(
        `the cluster has the data that the primary cluster had at ${last ?? 'an unknown time'}`,
      );
      return { last_moment: last };
    },
  };
}

function openStep({ cluster, term }: Promotion, sequenceGap: number): Step<Services> {
  return {
    kind: 'step',
    key: 'open',
    title: 'let the cluster accept writes',
    deadlineMs: applyMs,
    async run(context) {
      const spans = (await readNote(context, cluster, arrivedNote))?.spans ?? [];
      const opening = { term, state: 'alone', sequenceGap, spans, reached: context.faultPoint } as const;
      await becomePrimaryCluster(context, await sideNow(context, cluster), opening);
      await context.services.leftovers.inDatabases(context, cluster);
      return null;
    },
  };
}

export const promoteRcr = defineMission<Services>()({
  jobType: 'promote_rcr',
  aliases: [],
  touches: 'pair',
  priority: 'urgent',
  summary: 'Make a standby the primary cluster after a disaster, or at a moment before a mistake',
  paras: promoteParas,
  prepared: Prepared,
  example: { cluster_id: '2', confirm: 'shop2' },
  doneText: 'OK',
  async admit(services, paras) {
    const { pair } = await promotableSide({ services, signal: AbortSignal.timeout(admitMs) }, paras);
    // Not the lock of the cluster: a backup may have it, or a job that waits for the lost site.
    return { admitted: true, locks: [`promotion:${pair}`] };
  },
  async prepare(context, paras) {
    const { cluster, term, state, peer } = await promotableSide(context, paras);
    const begun = (await readNote(context, cluster, arrivedNote))?.term ?? 0;
    return {
      cluster,
      term: begun > term ? begun : Math.max(term, peer.term) + 1,
      isRepeated: state === 'promoting',
    };
  },
  plan(paras, { cluster, term, isRepeated = false }) {
    const promotion = { cluster: clusterId(cluster), term, until: untilOf(paras), isRepeated };
    return serial('promote_rcr', `promote cluster ${String(cluster)}`, [
      holdStep(promotion),
      pointOfNoReturn,
      applyStep(promotion),
      openStep(promotion, paras.sequence_gap ?? defaultSequenceGap),
    ]);
  },
  attachment(job) {
    const applied = outputsOf(job)['apply'];
    return Value.Check(Applied, applied) ? applied : null;
  },
});
