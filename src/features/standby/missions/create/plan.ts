import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId, shardId } from '../../../../base/core/ids.ts';
import { sleep } from '../../../../base/core/timing.ts';
import {
  pointOfNoReturn,
  serial,
  type Group,
  type RetryPolicy,
  type Step,
} from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import type { ShardPair } from '../../../../base/core/pairs/side.ts';
import { clusterText } from '../../../../base/core/pairs/suitability.ts';
import { closeCluster, openCluster } from '../closure/close.ts';
import { fetchCopies, installCopies } from '../copy/steps.ts';
import { beginDefinitionsStep } from '../definitions/application-account.ts';
import { dismissPeer, forgetPair } from '../end/leaving.ts';
import { greet } from '../pair/greeting.ts';
import { newSecret } from '../pair/invite.ts';
import { keepFollowing, missingCopy, standbyClosure } from '../keep/keep-following.ts';
import { changeSide, findSide, keysOf, sideNow, writeSides } from '../pair/sides.ts';
import { sideView } from '../pair/views.ts';
import {
  invitationOf,
  requireSuited,
  wantedPrimary,
  type CreateParas,
  type CreatePrepared,
} from './prepare.ts';
import { repairsAndBackups, sharedStep } from '../../../../control/missions/shared-locks.ts';

const defaultLagLimitSeconds = 60;
const deadlineMs = 120_000;
/** In ms; the changes since the copies were taken may be many. */
const catchUpMs = 7 * 24 * 3_600_000;
/** In ms; after this time with a problem, an attempt fails, and the job shows why. */
const patienceMs = 20_000;
const pollMs = 200;

/** The delays add up to about half a minute: enough for a new leader on the other side. */
const peerRetry: RetryPolicy = { attempts: 10, firstDelayMs: 500, maximumDelayMs: 5000 };

const shardPairs = ({
  primary,
  standby,
}: CreatePrepared): readonly (ShardPair & { readonly name: string })[] =>
  standby.shards.flatMap(({ id, name }, index) => {
    const peer = primary.shards[index]?.id;
    return peer === undefined ? [] : [{ own: shardId(id), peer, state: 'copying' as const, start: '', name }];
  });

/** Before the primary learns of the pair. So a primary that is refused knows that the creation was given up. */
function recordStep(paras: CreateParas, prepared: CreatePrepared): Step<Services> {
  const { pair, primary } = prepared;
  const cluster = clusterId(prepared.standby.cluster);
  const settings = {
    delaySeconds: paras.delay_sync ?? 0,
    lagLimitSeconds: paras.sync_host_delay ?? defaultLagLimitSeconds,
  };
  const common = { ...settings, term: 1, state: 'creating' } as const;
  return {
    kind: 'step',
    key: 'record',
    title: 'record the pair',
    deadlineMs,
    async run(context) {
      const invitation = invitationOf(paras);
      await writeSides(context, async (sides, sql) => {
        if ((await sides.lock(sql, cluster))?.pair === pair) return;
        await sides.add(sql, {
          ...common,
          cluster,
          pair,
          role: 'standby',
          shards: shardPairs(prepared).map(({ own, peer, state, start }) => ({ own, peer, state, start })),
          isLocal: invitation === undefined,
          peer: { ...primary, ...common, role: 'primary', isStopped: true, following: null, shardPairs: [] },
          keys: {
            secret: newSecret(),
            channel: invitation?.channel ?? sides.newChannelKey(),
            choosesSecrets: true,
          },
        });
        // The follower begins at the point of no return.
        await sides.change(sql, cluster, { isStopped: true });
      });
      return null;
    },
    undo: (context) => forgetPair(context, { cluster, pair }),
  };
}

function joinStep(paras: CreateParas, { pair, primary, standby }: CreatePrepared): Step<Services> {
  const cluster = clusterId(standby.cluster);
  return {
    kind: 'step',
    key: 'join',
    title: `join ${clusterText(primary)}`,
    deadlineMs,
    retry: peerRetry,
    async run(context) {
      const keys = await keysOf(context, cluster);
      const answer = await wantedPrimary(context, paras).join({
        pair,
        secret: keys.secret,
        channel: context.services.catalog.sides.newChannelKey(),
        standby: await sideView(context, await sideNow(context, cluster)),
      });
      context.faultPoint('joined');
      // Otherwise no switch is possible, and a lost site that comes back never learns of a promotion.
      if (answer.problem !== null)
        throw new KlusterError(
          'pair_unreachable',
          `the site of the primary cluster cannot call this site: ${answer.problem}`,
        );
      await writeSides(context, async (sides, sql) => {
        await sides.setKeys(sql, cluster, { ...keys, channel: answer.channel });
        await sides.change(sql, cluster, { peer: answer.primary, peerSeenAt: new Date() });
      });
      return null;
    },
    async undo(context) {
      const side = await findSide(context, cluster);
      if (side?.pair !== pair) return;
      await dismissPeer(context, side, false).catch(async (error: unknown) => {
        if (!(error instanceof KlusterError) || error.kind !== 'pair_unreachable') throw error;
        await context.note(
          `${clusterText(primary)} does not answer: it leaves the pair when it reaches this site again`,
        );
      });
    },
  };
}

function closeStep(prepared: CreatePrepared): Step<Services> {
  const cluster = clusterId(prepared.standby.cluster);
  return {
    kind: 'step',
    key: 'close',
    title: 'close the standby for applications',
    deadlineMs,
    async run(context) {
      const side = await sideNow(context, cluster);
      await closeCluster(context.services, cluster, standbyClosure(side, false), context.signal);
      // Somebody may have used the cluster since the check, and the primary may have got another shard.
      await requireSuited(context, { primary: side.peer, standby: prepared.standby });
      return null;
    },
    undo: ({ services, signal }) => openCluster(services, cluster, signal),
  };
}

async function catchUp(context: Context, id: number): Promise<void> {
  const cluster = clusterId(id);
  await changeSide(context, cluster, { isStopped: false }, { states: ['creating'] });
  for (let workedAt = performance.now(); ; await sleep(pollMs, context.signal)) {
    const facts = await keepFollowing(context, cluster);
    const side = await sideNow(context, cluster);
    const { state, following } = side;
    if (state !== 'creating') {
      // The watch makes it, but only when this job has given up the lock of the cluster.
      const missing = following?.isConsistent === true ? null : missingCopy(side, facts);
      if (missing !== null)
        await context.note(`the standby answers queries when one more copy is complete: ${missing}`);
      return;
    }
    const { problem = null, lagMs = null } = following ?? {};
    context.work({
      doing: 'applying the changes since the copy',
      done: facts?.transactions ?? 0,
      total: 0,
      unit: 'rows',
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

export function createPlan(paras: CreateParas, prepared: CreatePrepared): Group<Services> {
  const { primary, standby } = prepared;
  const order = {
    cluster: clusterId(standby.cluster),
    shards: shardPairs(prepared).map(({ name, peer }) => ({ name, peer })),
  };
  return serial('create_rcr', `make ${clusterText(standby)} the standby of ${clusterText(primary)}`, [
    recordStep(paras, prepared),
    joinStep(paras, prepared),
    closeStep(prepared),
    beginDefinitionsStep(order.cluster),
    fetchCopies(order),
    installCopies(order),
    pointOfNoReturn,
    sharedStep(repairsAndBackups, {
      kind: 'step',
      key: 'catch_up',
      title: 'apply the definitions, and the changes since the copy',
      weight: 3,
      deadlineMs: catchUpMs,
      run: (context) => catchUp(context, standby.cluster).then(() => null),
    }),
    {
      kind: 'step',
      key: 'announce',
      title: 'tell the primary cluster that its standby runs',
      deadlineMs,
      run: async (context) => greet(context, await sideNow(context, standby.cluster)).then(() => null),
    },
  ]);
}
