import Type, { type Static } from 'typebox';
import Value from 'typebox/value';
import { unfinishedJobs } from '../../../../control/catalog/inspection.ts';
import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { JsonObject } from '../../../../base/core/json.ts';
import { flag } from '../../../../base/core/parameters/fields.ts';
import { isStaleEpoch } from '../../../../control/jobs/environment.ts';
import { defineMission, type JobView } from '../../../../control/jobs/mission.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import type { Side, SideView } from '../../../../base/core/pairs/side.ts';
import { clusterText } from '../../../../base/core/pairs/suitability.ts';
import { greet } from '../pair/greeting.ts';
import { codes, namedSide, pairFields, pairLocks } from '../pair/named-side.ts';
import { admitMs } from '../pair/other-jobs.ts';
import { deleteJob, isRefused } from './leaving.ts';
import { deletePlan, DeletePrepared } from './plan.ts';
import { isWhole } from './release.ts';

const deleteParas = Type.Object({
  ...pairFields,
  force: Type.Optional(
    flag({
      description:
        '1: also if the other side does not answer, if the copy of the standby is not complete, or if the cluster is a deposed primary. Default: 0.',
      codes,
      example: '0',
    }),
  ),
});

/** Null if the peer has left the pair, or is silent and `force` is given. */
async function answeringPeer(context: Context, side: Side, isForced: boolean): Promise<SideView | null> {
  try {
    return (await greet(context, side)).peer;
  } catch (error) {
    if (context.signal.aborted || isStaleEpoch(error)) throw error;
    if (isRefused(error)) return null;
    if (!isForced)
      throw new KlusterError(
        'pair_unreachable',
        `${errorText(error)}. With force, the pair ends on this side only`,
      );
    await context.note(
      `${clusterText(side.peer)} does not answer: run delete_rcr there too, when it is back`,
    );
    if (side.peer.role === 'primary' && side.peer.state !== 'deposed')
      await context.note(
        `${clusterText(side.peer)} accepts writes when it is back: keep applications away from it`,
      );
    return null;
  }
}

/** What only `force` allows. */
function riskOf(side: Side, peer: SideView | null): string | undefined {
  if (side.state === 'deposed' || (side.role === 'primary' && peer !== null && peer.term > side.term))
    return `cluster ${String(side.cluster)} was deposed, and would accept writes again beside ${clusterText(side.peer)}`;
  const standby =
    side.role === 'standby' ? side : peer?.role === 'standby' ? { ...peer, shards: peer.shardPairs } : null;
  if (standby === null || isWhole(standby)) return undefined;
  return `the copy on the standby cluster ${String(standby.cluster)} is not complete, so this cluster could only be deleted`;
}

/** Only the two sides together know which of them has the last writes. With `force`, a promotion may have failed for good. */
async function requireSettled(
  context: Context,
  side: Side,
  peer: SideView | null,
  isForced: boolean,
): Promise<void> {
  const jobs = await context.services.catalog.database.read(unfinishedJobs, context.signal);
  const mayGoOn = isForced && !jobs.some(({ locks }) => locks.includes(`promotion:${side.pair}`));
  const unsettled = [side, ...(peer === null ? [] : [peer])].find(({ state }) =>
    state === 'promoting' ? !mayGoOn : state === 'switching' && peer !== null && peer.state !== 'promoting',
  );
  if (unsettled !== undefined)
    throw new KlusterError(
      'pair_wrong_state',
      `cluster ${String(unsettled.cluster)} is ${unsettled.state}: wait for the end of this`,
    );
}

/** Applications may still try a former primary, so only a request that names it opens it. */
const staysClosed = ({ role, state, term }: SideView, side: Side): boolean =>
  state === 'deposed' || state === 'promoting' || (role === 'primary' && term < side.term);

async function prepare(context: Context, paras: Static<typeof deleteParas>): Promise<DeletePrepared> {
  const side = await namedSide(context, paras);
  const isForced = paras.force === true;
  const peer = await answeringPeer(context, side, isForced);
  await requireSettled(context, side, peer, isForced);
  const hasAsked = peer?.state === 'deleting' && !side.isLocal;
  const risk = isForced || hasAsked ? undefined : riskOf(side, peer);
  if (risk !== undefined)
    throw new KlusterError('pair_wrong_state', `${risk}. With force, the pair ends all the same`);
  const isLeft = peer !== null && staysClosed(peer, side);
  if (isLeft) await context.note(`${clusterText(peer)} stays closed until delete_rcr with force names it`);
  return {
    pair: side.pair,
    named: side.cluster,
    ...orderOf(side, isLeft || hasAsked ? null : peer),
    hasPrimary: peer?.role === 'primary' || side.role === 'primary',
    isForced,
    shards: side.shards.map(({ own: id }) => id),
  };
}

/** The standby ends first, because it needs the primary for the last changes. */
function orderOf(side: Side, other: SideView | null): Pick<DeletePrepared, 'sides' | 'peer'> {
  const isFirst = other?.role === 'standby';
  const own = { cluster: side.cluster, state: side.state };
  const twin = other !== null && side.isLocal ? [{ cluster: other.cluster, state: other.state }] : [];
  return {
    sides: isFirst ? [...twin, own] : [own, ...twin],
    peer: other === null || side.isLocal ? 'not' : isFirst ? 'first' : 'last',
  };
}

function attachment({ prepared, status, steps }: JobView): JsonObject | null {
  if (!Value.Check(DeletePrepared, prepared)) return null;
  const isReleased = steps.some(({ path, state }) => path.endsWith('/release') && state === 'done');
  const step = status === 'done' ? 'done' : isReleased ? 'update_meta_record' : 'delete_rcrs';
  return {
    job_steps: 'check_params,delete_rcrs,update_meta_record,done',
    step,
    // Consoles fail if a shard is done while the job is still at this step.
    delete_rcrs: prepared.shards.map((id) => ({
      shard_id: String(id),
      step: step === 'delete_rcrs' ? 'delete_rcr_relation' : 'done',
    })),
  };
}

export const deleteRcr = defineMission<Services>()({
  jobType: deleteJob,
  aliases: [],
  touches: 'pair',
  summary: 'End a pair: the standby becomes an independent cluster',
  paras: deleteParas,
  prepared: DeletePrepared,
  example: { cluster_id: '2' },
  doneText: 'OK',
  async admit(services, paras) {
    return {
      admitted: true,
      locks: pairLocks(await namedSide({ services, signal: AbortSignal.timeout(admitMs) }, paras)),
    };
  },
  prepare,
  plan: (_, prepared) => deletePlan(prepared),
  attachment,
});
