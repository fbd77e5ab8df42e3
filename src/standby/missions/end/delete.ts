import Type, { type Static } from 'typebox';
import Value from 'typebox/value';
import { errorText, KlusterError } from '../../../core/errors/kluster-error.ts';
import type { JsonObject } from '../../../core/json.ts';
import { flag } from '../../../core/parameters/fields.ts';
import { isStaleEpoch } from '../../../jobs/environment.ts';
import { defineMission, type JobView } from '../../../jobs/mission.ts';
import { pointOfNoReturn, serial, type Step } from '../../../jobs/plan.ts';
import type { Services } from '../../../jobs/services.ts';
import type { Context } from '../../../missions/clusters/orders.ts';
import type { Side, SideState, SideView } from '../../core/side.ts';
import { clusterText } from '../../core/suitability.ts';
import { openCluster } from '../closure/close.ts';
import { dropPairAccount } from '../copy/pair-accounts.ts';
import { greet } from '../pair/greeting.ts';
import { codes, namedSide, pairFields, pairLocks } from '../pair/named-side.ts';
import { admitMs } from '../pair/other-jobs.ts';
import { changeSide, findSide } from '../pair/sides.ts';
import { deleteJob, dismissPeer, isRefused, removeSide } from './leaving.ts';
import { isWhole, releaseStandby } from './release.ts';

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

const Prepared = Type.Object({
  pair: Type.String(),
  /** The sides that this job ends itself; a standby first. */
  clusters: Type.Array(Type.Integer()),
  /** The other installation ends its side. A standby there ends first, because it needs its primary until then. */
  peer: Type.Enum(['first', 'last', 'not']),
  hasPrimary: Type.Boolean(),
  shards: Type.Array(Type.Integer()),
});
type Prepared = Static<typeof Prepared>;

const changing: ReadonlySet<SideState> = new Set(['switching', 'promoting']);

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

async function prepare(context: Context, paras: Static<typeof deleteParas>): Promise<Prepared> {
  const side = await namedSide(context, paras);
  const isForced = paras.force === true;
  const peer = await answeringPeer(context, side, isForced);
  // Also with `force`: only the two sides together know which of them has the last writes.
  const unsettled = [side, ...(peer === null ? [] : [peer])].find(
    ({ state }) => peer !== null && changing.has(state),
  );
  if (unsettled !== undefined)
    throw new KlusterError(
      'pair_wrong_state',
      `cluster ${String(unsettled.cluster)} is ${unsettled.state}: wait for the end of this`,
    );
  const risk = isForced ? undefined : riskOf(side, peer);
  if (risk !== undefined)
    throw new KlusterError('pair_wrong_state', `${risk}. With force, the pair ends all the same`);
  // Applications may still try it, so only a request that names it opens it.
  const isDeposed = peer?.role === 'primary' && peer.term < side.term;
  if (isDeposed)
    await context.note(`the deposed ${clusterText(peer)} stays closed until delete_rcr with force names it`);
  const hasAsked = peer?.state === 'deleting' && !side.isLocal;
  const other = peer === null || isDeposed || hasAsked ? null : peer;
  const isFirst = other?.role === 'standby';
  const twin = other !== null && side.isLocal ? [other.cluster] : [];
  return {
    pair: side.pair,
    clusters: isFirst ? [...twin, side.cluster] : [side.cluster, ...twin],
    peer: other === null || side.isLocal ? 'not' : isFirst ? 'first' : 'last',
    hasPrimary: peer !== null,
    shards: side.shards.map(({ own }) => own),
  };
}

/** In ms; a standby may have much to apply. */
const releaseMs = 24 * 3_600_000;

function plan({ force }: Static<typeof deleteParas>, { pair, clusters, peer, hasPrimary }: Prepared) {
  const forSides = (
    key: string,
    title: string,
    act: (context: Context, side: Side) => Promise<unknown>,
  ): Step<Services> => ({
    kind: 'step',
    key,
    title,
    deadlineMs: releaseMs,
    async run(context) {
      for (const cluster of clusters) {
        const side = await findSide(context, cluster);
        if (side?.pair === pair) await act(context, side);
      }
      return null;
    },
  });
  /** With `force`, what is lost must not keep the pair. */
  const unlessForced =
    (what: string, act: (context: Context, side: Side) => Promise<void>) => (context: Context, side: Side) =>
      act(context, side).catch(async (error: unknown) => {
        if (force !== true || context.attempt < 3 || context.signal.aborted || isStaleEpoch(error))
          throw error;
        await context.note(`${what}: ${errorText(error)}`);
      });
  const peerStep = forSides(
    'peer',
    'end the pair at the other site',
    unlessForced('run delete_rcr at the other site too', dismissPeer),
  );
  return serial(deleteJob, 'end the pair', [
    pointOfNoReturn,
    forSides('mark', 'record that the pair ends', (context, { cluster }) =>
      changeSide(context, cluster, { state: 'deleting' }),
    ),
    ...(peer === 'first' ? [peerStep] : []),
    forSides('release', 'make the clusters independent', (context, side) =>
      side.role === 'standby'
        ? releaseStandby(context, side, hasPrimary)
        : openCluster(context.services, side.cluster, context.signal),
    ),
    ...(peer === 'last' ? [peerStep] : []),
    forSides(
      'account',
      'drop the account of the pair',
      unlessForced('a shard still has the account of the pair', (context, { cluster }) =>
        dropPairAccount(context, cluster),
      ),
    ),
    forSides('forget', 'remove the pair from the catalog', (context, { cluster }) =>
      removeSide(context, cluster),
    ),
  ]);
}

function attachment({ prepared, status, steps }: JobView): JsonObject | null {
  if (!Value.Check(Prepared, prepared)) return null;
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
  summary: 'End a pair: the standby becomes an independent cluster',
  paras: deleteParas,
  prepared: Prepared,
  example: { cluster_id: '2' },
  doneText: 'OK',
  async admit(services, paras) {
    return {
      admitted: true,
      locks: pairLocks(await namedSide({ services, signal: AbortSignal.timeout(admitMs) }, paras)),
    };
  },
  prepare,
  plan,
  attachment,
});
