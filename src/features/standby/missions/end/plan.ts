import Type, { type Static } from 'typebox';
import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { isStaleEpoch } from '../../../../control/jobs/environment.ts';
import {
  pointOfNoReturn,
  serial,
  type Group,
  type RetryPolicy,
  type Step,
} from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { sideStates, type Side, type SideState } from '../../../../base/core/pairs/side.ts';
import { openCluster } from '../closure/close.ts';
import { dropPairAccount } from '../copy/pair-accounts.ts';
import { changeSide, findSide } from '../pair/sides.ts';
import { deleteJob, dismissPeer, removeSide } from './leaving.ts';
import { bringToRest, forgetRest, isAtRest, releaseStandby } from './release.ts';

export const DeletePrepared = Type.Object({
  pair: Type.String(),
  /** The cluster of the request. */
  named: Type.Integer(),
  /** The sides that this job ends itself, with their former states; a standby first. */
  sides: Type.Array(Type.Object({ cluster: Type.Integer(), state: Type.Enum(sideStates) })),
  /** The other installation ends its side. A standby there ends first, because it needs its primary until then. */
  peer: Type.Enum(['first', 'last', 'not']),
  hasPrimary: Type.Boolean(),
  isForced: Type.Boolean(),
  shards: Type.Array(Type.Integer()),
});
export type DeletePrepared = Static<typeof DeletePrepared>;

type Act = (context: Context, side: Side, formerState: SideState) => Promise<unknown>;

/** In ms; a standby may have much to apply. */
const deadlineMs = 24 * 3_600_000;
/** The delays add up to 8 to 15 s: enough for a failover, or for a follower that moves. */
const retry: RetryPolicy = { attempts: 5, firstDelayMs: 2000, maximumDelayMs: 5000, isPassing: () => true };

function forSides({ pair, sides }: DeletePrepared, act: Act): (context: Context) => Promise<void> {
  return async (context) => {
    for (const { cluster, state } of sides) {
      const side = await findSide(context, cluster);
      if (side?.pair === pair) await act(context, side, state);
    }
  };
}

/** With `force`, what is lost must not keep the pair: the last attempt only leaves a note. */
function unlessForced({ isForced }: DeletePrepared, note: (side: Side) => string, act: Act): Act {
  return (context, side, state) =>
    act(context, side, state).catch((error: unknown) => {
      if (!isForced || context.attempt < retry.attempts || context.signal.aborted || isStaleEpoch(error))
        throw error;
      return context.note(`${note(side)}: ${errorText(error)}`);
    });
}

async function mark(context: Context, { cluster, state }: Side, former: SideState): Promise<void> {
  if (!(await changeSide(context, cluster, { state: 'deleting' }, { states: [former, 'deleting'] })))
    throw new KlusterError('pair_wrong_state', `cluster ${String(cluster)} has become ${state} meanwhile`);
}

/** After `force`, a standby that could not be released stays `deleting`: so `delete_cluster` accepts it. */
function unmark({ isForced }: DeletePrepared): Act {
  return async (context, side, former) => {
    if (former === 'deleting' || (isForced && side.role === 'standby')) return;
    await forgetRest(context, side);
    await changeSide(context, side.cluster, { state: former }, { states: ['deleting'] });
  };
}

const stuck = ({ cluster }: Side): string =>
  `cluster ${String(cluster)} stays closed: repair it and repeat delete_rcr, or delete the cluster`;

function rest(prepared: DeletePrepared): Act {
  const act: Act = (context, side) => bringToRest(context, side, prepared.hasPrimary);
  return async (context, side, former) => {
    if (side.role === 'primary') return;
    if (side.cluster !== prepared.named) await unlessForced(prepared, stuck, act)(context, side, former);
    else
      await act(context, side, former).catch(async (error: unknown) => {
        if (prepared.isForced && context.attempt === retry.attempts) await context.note(stuck(side));
        throw error;
      });
  };
}

/** Leaves out a standby that has not come to rest. */
const ifReady =
  (act: Act): Act =>
  async (context, side, former) => {
    if (side.role === 'primary' || (await isAtRest(context, side))) await act(context, side, former);
  };

function release(context: Context, side: Side): Promise<void> {
  if (side.state !== 'deleting')
    throw new KlusterError(
      'pair_wrong_state',
      `cluster ${String(side.cluster)} has become ${side.state} meanwhile`,
    );
  return side.role === 'standby'
    ? releaseStandby(context, side)
    : openCluster(context.services, side.cluster, context.signal);
}

export function deletePlan(prepared: DeletePrepared): Group<Services> {
  const step = (key: string, title: string, act: Act): Step<Services> => ({
    kind: 'step',
    key,
    title,
    deadlineMs,
    retry,
    run: (context) => forSides(prepared, act)(context).then(() => null),
  });
  const dismiss: Act = (context, side) => dismissPeer(context, side, prepared.isForced);
  const peerStep = step(
    'peer',
    'end the pair at the other site',
    unlessForced(prepared, () => 'run delete_rcr at the other site too', dismiss),
  );
  const drop = ifReady((context, { cluster }) => dropPairAccount(context, cluster));
  return serial(deleteJob, 'end the pair', [
    { ...step('mark', 'record that the pair ends', mark), undo: forSides(prepared, unmark(prepared)) },
    prepared.peer === 'first'
      ? peerStep
      : step('rest', 'let the standby apply its last changes', rest(prepared)),
    pointOfNoReturn,
    step('release', 'make the clusters independent', ifReady(release)),
    ...(prepared.peer === 'last' ? [peerStep] : []),
    step(
      'account',
      'drop the account of the pair',
      unlessForced(prepared, () => 'a shard still has the account of the pair', drop),
    ),
    step(
      'forget',
      'remove the pair from the catalog',
      ifReady((context, { cluster }) => removeSide(context, cluster)),
    ),
  ]);
}
