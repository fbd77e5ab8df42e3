import Type, { type Static } from 'typebox';
import Value from 'typebox/value';
import { topologyChanged } from '../../../../control/catalog/topology-changed.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId, shardId, type ClusterId } from '../../../../base/core/ids.ts';
import { flag } from '../../../../base/core/parameters/fields.ts';
import { sleep } from '../../../../base/core/timing.ts';
import { hidden } from '../../../../base/core/user-values.ts';
import { defineMission } from '../../../../control/jobs/mission.ts';
import { pointOfNoReturn, serial, type PlanNode, type Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { restartRetry } from '../../../../control/missions/nodes/instances.ts';
import { definePeerCall } from '../../../../base/core/pairs/peer.ts';
import { mirrored, type Side } from '../../../../base/core/pairs/side.ts';
import { allOf, enforceClosure, shardsOf, withoutChecks } from '../closure/close.ts';
import { requireMachines } from '../copy/order.ts';
import { SavedUnsent, saveUnsentSteps } from '../copy/save-unsent.ts';
import { fetchCopies, installCopies } from '../copy/steps.ts';
import {
  LostDefinitions,
  lostDefinitionsKey,
  rejoinDefinitionsStep,
  saveLostDefinitionsStep,
} from '../definitions/rejoin.ts';
import { dismissFollower } from '../keep/follower.ts';
import { greet } from '../pair/greeting.ts';
import { keepFollowing, standbyClosure } from '../keep/keep-following.ts';
import { codes, namedSide, pairFields } from '../pair/named-side.ts';
import { admitMs, requireNoCopyingJob } from '../pair/other-jobs.ts';
import { definePeerHandler } from '../pair/peer-handler.ts';
import { changeSide, peerOf, readNote, sideNow, writeSides, type Scope } from '../pair/sides.ts';
import { depose } from './depose.ts';
import { endPreparedBranches } from './last-transactions.ts';
import { Arrived, arrivedNote, startsNote } from './notes.ts';
import { peerJobStep, workOutputs } from './peer-jobs.ts';
import { wrongState } from './steer.ts';
import { repairsAndBackups, sharedStep } from '../../../../control/missions/shared-locks.ts';

const deadlineMs = 120_000;
const catchUpMs = 7 * 86_400_000;
const patienceMs = 20_000;
const pollMs = 200;

const arrivedCall = definePeerCall({
  name: 'arrived',
  change: null,
  request: Type.Null(),
  answer: Arrived.properties.shards,
  deadlineMs: 10_000,
});

export const arrivedHandler = definePeerHandler(arrivedCall, async (scope) => {
  const arrived = await readNote(scope, scope.side.cluster, arrivedNote);
  return arrived?.term === scope.side.term ? arrived.shards : [];
});

const returnParas = Type.Object({
  ...pairFields,
  discard_unsaved: Type.Optional(
    flag({
      description:
        'Go on if transactions that never arrived are in no binary log any more, and so cannot be saved. Default: no.',
      codes,
    }),
  ),
});
type ReturnParas = Static<typeof returnParas>;

const ReturningShard = Type.Object({
  own: Type.Integer(),
  name: Type.String(),
  /** Null if the primary cluster has no shard for it. */
  peer: Type.Union([Type.Integer(), Type.Null()]),
  known: Type.Union([Type.String(), Type.Null()]),
});

const Prepared = Type.Object({
  cluster: Type.Integer(),
  /** Null if the cluster that returns belongs to the installation of the peer. */
  own: Type.Union([
    Type.Object({
      /** Of the primary cluster. */
      term: Type.Integer(),
      /** An earlier job has begun to replace the data. */
      isSaved: Type.Boolean(),
      shards: Type.Array(ReturningShard),
    }),
    Type.Null(),
  ]),
});
type Own = NonNullable<Static<typeof Prepared>['own']>;

const isAlone = ({ role, state }: Side): boolean => role === 'primary' && state === 'alone';

/** The side that returns, or the primary if the former is in another installation. */
async function returningSide(scope: Scope, paras: ReturnParas): Promise<Side> {
  const named = await namedSide(scope, paras);
  const mayReturn = ({ state }: Side): boolean => state === 'deposed' || state === 'returning';
  const first =
    named.isLocal && isAlone(named) && named.peer.term <= named.term
      ? await sideNow(scope, named.peer.cluster)
      : named;
  // A site that has just come back may not have heard of the promotion yet.
  await depose(scope, (await greet(scope, first)).cluster);
  const side = await sideNow(scope, first.cluster);
  if (isAlone(side) && !side.isLocal) return side;
  if (!mayReturn(side)) throw wrongState(side, 'only a cluster whose standby was promoted can return');
  if (side.peer.role !== 'primary' || side.peer.state !== 'alone')
    throw wrongState(side.peer, 'the promotion must be complete');
  await requireNoCopyingJob(scope, side.cluster);
  return side;
}

async function prepareOwn(scope: Scope, side: Side): Promise<Own> {
  const { peer } = side;
  const arrived = await (await peerOf(scope, side)).call(arrivedCall, null, scope.signal);
  const pairs = mirrored(peer.shardPairs).filter((pair) => peer.shards.some(({ id }) => id === pair.peer));
  const records = await shardsOf(scope, side.cluster);
  await allOf(records.map((record) => requireMachines(scope, record)));
  const shards = records.map(({ shard: { id, name } }) => ({
    own: id,
    name,
    peer: pairs.find(({ own }) => own === id)?.peer ?? null,
    known: arrived.find((shard) => shard.peer === id)?.gtids ?? null,
  }));
  // A follower needs one shard to begin with.
  const [first] = shards;
  if (first !== undefined && shards.every((shard) => shard.peer === null))
    first.peer = peer.shards[0]?.id ?? null;
  return { term: peer.term, isSaved: side.term === peer.term, shards };
}

function quietStep(cluster: ClusterId, { isSaved }: Own): Step<Services> {
  return {
    kind: 'step',
    key: 'quiet',
    title: 'end all writes of the former primary cluster',
    deadlineMs,
    retry: restartRetry,
    async run(context) {
      if (!(await changeSide(context, cluster, { state: 'returning' }, { states: ['deposed', 'returning'] })))
        throw wrongState(await sideNow(context, cluster), 'something else has changed the pair meanwhile');
      await dismissFollower(context, cluster);
      if (isSaved) return null;
      await withoutChecks(context, cluster, () => enforceClosure(context, cluster));
      await context.services.leftovers.stopWriting(context, cluster);
      // So that the saved logs tell the end of each transaction.
      await allOf((await shardsOf(context, cluster)).map((record) => endPreparedBranches(context, record)));
      return null;
    },
    async undo(context) {
      if (!isSaved) await changeSide(context, cluster, { state: 'deposed' }, { states: ['returning'] });
    },
  };
}

const pairedOf = ({ shards }: Own) =>
  shards.flatMap(({ peer, ...shard }) => (peer === null ? [] : [{ ...shard, peer }]));

function turnStep(cluster: ClusterId, own: Own): Step<Services> {
  const shards = pairedOf(own).map(({ own: id, peer }) => ({
    own: shardId(id),
    peer,
    state: 'copying' as const,
    start: '',
  }));
  const change = { role: 'standby', term: own.term, shards, following: null, isStopped: false } as const;
  return {
    kind: 'step',
    key: 'turn',
    title: 'record the cluster as the standby',
    deadlineMs,
    async run(context) {
      const side = await sideNow(context, cluster);
      await writeSides(context, async (sides, sql) => {
        if (!(await sides.change(sql, cluster, change, { states: ['returning'] })))
          throw wrongState(side, 'something else has changed the pair meanwhile');
        await sides.setNote(sql, cluster, startsNote, undefined);
        // Nobody may read mirrored tables from a shard that keeps its old rows.
        for (const { own: id } of own.shards.filter(({ peer }) => peer === null))
          await context.services.catalog.shards.setMirrorsOnly(sql, shardId(id), true);
        await topologyChanged(sql, cluster);
        await context.services.catalog.closures.set(sql, cluster, standbyClosure(side, false));
      });
      return null;
    },
  };
}

async function catchUp(context: Context, cluster: ClusterId): Promise<void> {
  await changeSide(context, cluster, { state: 'running' }, { role: 'standby', states: ['returning'] });
  for (let workedAt = performance.now(); ; await sleep(pollMs, context.signal)) {
    const facts = await keepFollowing(context, cluster);
    const { following, shards, peer, state } = await sideNow(context, cluster);
    if (following?.isConsistent === true || state !== 'running') return;
    const isUnpaired = peer.shards.some(({ id }) => !shards.some((pair) => pair.peer === id));
    // The job that copies it needs the lock of the cluster.
    if (isUnpaired || facts?.shards.some(({ lost }) => lost !== null) === true)
      return context.note('the standby answers queries when the manager has copied another shard');
    const { problem = null, lagMs = null } = following ?? {};
    context.work({
      doing: 'applying the changes since the copy',
      done: 0,
      total: 0,
      ...(lagMs !== null && { lagMs }),
    });
    if (problem === null) workedAt = performance.now();
    else if (performance.now() - workedAt > patienceMs)
      throw new KlusterError(
        'pair_wrong_state',
        `the standby does not catch up, and keeps trying: ${problem}`,
      );
  }
}

const followStep = (cluster: ClusterId): Step<Services> => ({
  kind: 'step',
  key: 'follow',
  title: 'apply the definitions, and the changes since the copy',
  weight: 3,
  deadlineMs: catchUpMs,
  async run(context) {
    await catchUp(context, cluster);
    await greet(context, await sideNow(context, cluster));
    return null;
  },
});

function ownSteps(cluster: ClusterId, own: Own, discardUnsaved: boolean): readonly PlanNode<Services>[] {
  const order = { cluster, shards: pairedOf(own) };
  const shards = own.shards.map((shard) => ({ ...shard, own: shardId(shard.own) }));
  return [
    quietStep(cluster, own),
    ...(own.isSaved ? [] : [saveUnsentSteps({ shards, discardUnsaved })]),
    saveLostDefinitionsStep(cluster),
    fetchCopies(order),
    pointOfNoReturn,
    turnStep(cluster, own),
    installCopies(order),
    rejoinDefinitionsStep(cluster),
    sharedStep(repairsAndBackups, followStep(cluster)),
  ];
}

export const returnRcr = defineMission<Services>()({
  jobType: 'return_rcr',
  aliases: [],
  touches: 'pair',
  priority: 'urgent',
  summary:
    'Make a former primary cluster the standby after a promotion; its transactions that never arrived are saved',
  paras: returnParas,
  prepared: Prepared,
  example: { cluster_id: '1' },
  doneText: 'OK',
  async admit(services, paras) {
    const side = await returningSide({ services, signal: AbortSignal.timeout(admitMs) }, paras);
    return {
      admitted: true,
      locks: [isAlone(side) ? `return:${side.pair}` : `cluster:${String(side.cluster)}`],
    };
  },
  async prepare(context, paras) {
    const side = await returningSide(context, paras);
    return { cluster: side.cluster, own: isAlone(side) ? null : await prepareOwn(context, side) };
  },
  plan({ discard_unsaved: discardsUnsaved = false }, { cluster: id, own }) {
    const cluster = clusterId(id);
    const steps =
      own === null
        ? [
            peerJobStep(
              cluster,
              { jobType: 'return_rcr', discardsUnsaved },
              'let the site of the former primary cluster return',
            ),
          ]
        : ownSteps(cluster, own, discardsUnsaved);
    return serial('return_rcr', 'make the former primary cluster the standby', steps);
  },
  attachment(job) {
    const saved = Object.entries(workOutputs(job)).flatMap(([path, output]) =>
      path.startsWith('save/') && Value.Check(SavedUnsent, output)
        ? [{ shard: path.slice('save/'.length), ...output }]
        : [],
    );
    const lost = workOutputs(job)[lostDefinitionsKey];
    if (Value.Check(LostDefinitions, lost)) {
      const statements = lost.statements.map(({ database, role, sql }) => ({
        database,
        role,
        sql: hidden,
        user_values: [sql],
      }));
      return { saved, [lostDefinitionsKey]: { ...lost, statements } };
    }
    return saved.length === 0 ? null : { saved };
  },
});
