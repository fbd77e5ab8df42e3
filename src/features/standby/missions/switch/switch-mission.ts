import Type, { type Static } from 'typebox';
import Value from 'typebox/value';
import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId, type ClusterId } from '../../../../base/core/ids.ts';
import { integer } from '../../../../base/core/parameters/fields.ts';
import { sleep } from '../../../../base/core/timing.ts';
import { PhaseClock } from '../../../../control/ha/act/phase-clock.ts';
import { defineMission, type JobView } from '../../../../control/jobs/mission.ts';
import { pointOfNoReturn, serial, type Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import type { Side } from '../../../../base/core/pairs/side.ts';
import { followRefusal, versionsOf } from '../../../../base/core/pairs/suitability.ts';
import { allOf, enforceOpening } from '../closure/close.ts';
import { greet } from '../pair/greeting.ts';
import { keepFollowing } from '../keep/keep-following.ts';
import { codes, namedSide, pairFields, pairLocks } from '../pair/named-side.ts';
import { admitMs, requireNoCopyingJob } from '../pair/other-jobs.ts';
import { sideNow, writeSides, type Scope } from '../pair/sides.ts';
import { clusterView } from '../pair/views.ts';
import { beginFollowing, bringNear, giveUpRole, goOn, tellSuccessor } from './give-up.ts';
import { switchJobNote } from './notes.ts';
import { peerJobStep, workOutputs } from './peer-jobs.ts';
import { notConsistent, wrongState } from './steer.ts';

const defaultLimitSeconds = 5;
const deadlineMs = 120_000;
/** In ms; a delayed standby may have weeks to apply. */
const catchUpMs = 14 * 86_400_000;
/** In ms; a shard gives up a statement that closes it after a second. */
const lateClosingMs = 1200;

const switchParas = Type.Object({
  ...pairFields,
  allow_sw_delay: Type.Optional(
    integer({
      description:
        'How long writes may be refused, in seconds. If the standby needs longer, the primary cluster goes on. Default: 5.',
      minimum: 1,
      maximum: 3600,
      unit: 'seconds',
      codes,
      example: '5',
    }),
  ),
});
type SwitchParas = Static<typeof switchParas>;

const Prepared = Type.Object({
  /** The primary cluster, if it belongs to this installation. Otherwise the standby. */
  cluster: Type.Integer(),
  isPrimary: Type.Boolean(),
  term: Type.Integer(),
  /** Of the primary cluster. */
  shards: Type.Array(Type.Integer()),
});

/** @throws KlusterError pair_wrong_state, standby_not_consistent */
async function switchableSide(scope: Scope, paras: SwitchParas): Promise<Side> {
  const named = await namedSide(scope, paras);
  const sides = named.isLocal ? [named, await sideNow(scope, named.peer.cluster)] : [named];
  // A standby learns a moment later that a switch was given up.
  const busy = sides.find(
    ({ role, state }) => state !== 'running' && !(role === 'standby' && state === 'switching'),
  );
  if (busy?.state === 'deposed' || busy?.state === 'alone')
    throw wrongState(busy, 'after a promotion, a switch needs the return first (kluster standby return)');
  if (busy !== undefined) throw wrongState(busy, 'a switch needs a pair that runs');
  const standby = sides.find(({ role }) => role === 'standby');
  // The primary has only heard these, so it asks the standby later.
  if (standby?.isStopped === true)
    throw new KlusterError('pair_wrong_state', 'the standby is stopped: start it first');
  if (standby !== undefined && standby.following?.isConsistent !== true) throw notConsistent(standby.cluster);
  const side = sides.find(({ role }) => role === 'primary') ?? named;
  const { database, imports } = scope.services.catalog;
  // Its workers write to the cluster, or read its logs.
  await database.read((sql) => imports.requireNone(sql, side.cluster), scope.signal);
  await requireNoCopyingJob(scope, side.cluster);
  const view = await clusterView(scope, side.cluster);
  if (view.shards.length !== side.peer.shards.length)
    throw new KlusterError(
      'pair_wrong_state',
      'the standby is just getting or losing a shard: try again afterwards',
    );
  const [own, peer] = [versionsOf(view), versionsOf(side.peer)];
  const refusal = side.role === 'primary' ? followRefusal(peer, own) : followRefusal(own, peer);
  if (refusal === undefined) return side;
  throw new KlusterError(
    'pair_wrong_state',
    `the primary cluster could not follow its standby, so update it first: ${refusal}`,
  );
}

async function undoSwitch(context: Context, cluster: ClusterId, term: number): Promise<void> {
  await goOn(context, cluster, 'running');
  const side = await sideNow(context, cluster);
  if (side.term > term)
    throw new KlusterError(
      'pair_wrong_state',
      'the switch was decided already, and the managers complete it',
    );
  await Promise.allSettled([greet(context, side)]);
}

function nearStep(cluster: ClusterId, term: number, limitMs: number): Step<Services> {
  return {
    kind: 'step',
    key: 'near',
    title: 'let the standby catch up, while applications write',
    deadlineMs: catchUpMs,
    async run(context) {
      await writeSides(context, async (sides, sql) => {
        const mayBegin = { role: 'primary', term, states: ['running', 'switching'] } as const;
        if (await sides.change(sql, cluster, { state: 'switching' }, mayBegin))
          await sides.setNote(sql, cluster, switchJobNote, context.jobId);
      });
      const side = await sideNow(context, cluster);
      if (side.state !== 'switching' || side.term !== term)
        throw wrongState(side, 'a switch needs a pair that runs');
      // None begins in this state.
      await requireNoCopyingJob(context, cluster);
      await bringNear(context, side, limitMs);
      if (await context.services.leftovers.stopWriting(context, cluster))
        await bringNear(context, side, limitMs);
      return null;
    },
    undo: (context) => undoSwitch(context, cluster, term),
  };
}

const Switched = Type.Object({ pause_ms: Type.Integer() });

/** The standby is told in the same step, because applications wait. */
async function exchangeRoles(
  context: Context,
  side: Side,
  limitMs: number,
): Promise<Static<typeof Switched> | null> {
  const { cluster } = side;
  const clock = new PhaseClock();
  try {
    await giveUpRole(context, side, limitMs, clock);
  } catch (error) {
    if (await goOn(context, cluster, 'switching')) {
      await sleep(lateClosingMs, context.signal);
      await enforceOpening(context, cluster);
    }
    // Only the answer of the metadata server was lost.
    if ((await sideNow(context, cluster)).term > side.term) return null;
    if (error instanceof KlusterError && error.kind === 'switch_given_up') throw error;
    throw new KlusterError('switch_given_up', errorText(error));
  }
  const [told] = await Promise.allSettled([tellSuccessor(context, cluster)]);
  if (told.status === 'rejected') return null;
  clock.mark('opened');
  const pauseMs = clock.msUntil(['opened']);
  await context.note(`writes were refused for at most ${String(pauseMs)} ms: ${clock.text()}`);
  return { pause_ms: pauseMs };
}

function switchStep(cluster: ClusterId, term: number, limitMs: number): Step<Services> {
  return {
    kind: 'step',
    key: 'switch',
    title: 'stop the writes, and give the role to the standby',
    deadlineMs: limitMs + deadlineMs,
    async run(context) {
      // After a crash, applications do not wait for this attempt too.
      const wasClosed = await goOn(context, cluster, 'switching');
      const side = await sideNow(context, cluster);
      if (side.term > term) return null;
      if (wasClosed) await bringNear(context, side, limitMs);
      return exchangeRoles(context, side, limitMs);
    },
  };
}

const turnStep = (cluster: ClusterId): Step<Services> => ({
  kind: 'step',
  key: 'turn',
  title: 'open the new primary cluster, and let the former one follow',
  deadlineMs,
  async run(context) {
    await allOf([tellSuccessor(context, cluster), beginFollowing(context, cluster)]);
    await keepFollowing(context, cluster);
    await greet(context, await sideNow(context, cluster));
    return null;
  },
});

const jobSteps = [
  'check_params',
  'shard_sync',
  'stop_meta_sync',
  'change_rcr_relation',
  'update_meta_record',
  'done',
];

/** With the names of steps that Klustron's consoles know. */
function attachment(job: JobView) {
  if (!Value.Check(Prepared, job.prepared)) return null;
  const outputs = workOutputs(job);
  const isDecided = 'switch' in outputs;
  const ofShards = isDecided ? 'done' : 'near' in outputs ? 'check_slave_sync' : 'set_master_ro';
  const switched = outputs['switch'];
  return {
    job_steps: jobSteps.join(','),
    step: job.status === 'done' ? 'done' : isDecided ? 'change_rcr_relation' : 'shard_sync',
    shard_sync: {
      job_steps: 'set_master_ro,check_slave_sync,done',
      jobs: job.prepared.shards.map((id) => ({ shard_id: String(id), step: ofShards })),
    },
    ...(Value.Check(Switched, switched) && switched),
  };
}

export const manualswRcr = defineMission<Services>()({
  jobType: 'manualsw_rcr',
  aliases: [],
  touches: 'pair',
  priority: 'switch',
  summary: 'Exchange the roles of a primary cluster and its standby, without losing a write',
  paras: switchParas,
  prepared: Prepared,
  example: { cluster_id: '1', allow_sw_delay: '5' },
  doneText: 'OK',
  async admit(services, paras) {
    const side = await switchableSide({ services, signal: AbortSignal.timeout(admitMs) }, paras);
    return { admitted: true, locks: pairLocks(side) };
  },
  async prepare(context, paras) {
    const { cluster, role, term, shards } = await switchableSide(context, paras);
    const isPrimary = role === 'primary';
    return { cluster, isPrimary, term, shards: shards.map(({ own, peer }) => (isPrimary ? own : peer)) };
  },
  plan({ allow_sw_delay: limitSeconds = defaultLimitSeconds }, { cluster: id, isPrimary, term }) {
    const [cluster, limitMs] = [clusterId(id), limitSeconds * 1000];
    const steps = isPrimary
      ? [
          nearStep(cluster, term, limitMs),
          switchStep(cluster, term, limitMs),
          pointOfNoReturn,
          turnStep(cluster),
        ]
      : [
          peerJobStep(
            cluster,
            { jobType: 'manualsw_rcr', limitSeconds },
            'let the site of the primary cluster switch',
          ),
        ];
    return serial('manualsw_rcr', 'exchange the roles of the pair', steps);
  },
  attachment,
});
