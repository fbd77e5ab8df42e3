import Type, { type Static } from 'typebox';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { ClusterId } from '../../../../base/core/ids.ts';
import { choice, integer } from '../../../../base/core/parameters/fields.ts';
import { parasError } from '../../../../base/core/parameters/violation.ts';
import { defineMission } from '../../../../control/jobs/mission.ts';
import { serial } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { definePeerCall } from '../../../../base/core/pairs/peer.ts';
import type { Side } from '../../../../base/core/pairs/side.ts';
import { greet } from '../pair/greeting.ts';
import { keepFollowing } from './keep-following.ts';
import { codes, namedSide, pairFields } from '../pair/named-side.ts';
import { admitMs } from '../pair/other-jobs.ts';
import { definePeerHandler } from '../pair/peer-handler.ts';
import { changeSide, peerOf, sideNow, type Scope } from '../pair/sides.ts';

const longestDelaySeconds = 30 * 86_400;

export const secondsField = (description: string, example: string) =>
  Type.Optional(
    integer({ description, minimum: 0, maximum: longestDelaySeconds, unit: 'seconds', codes, example }),
  );

const modifyParas = Type.Object({
  ...pairFields,
  work_mode: choice(['stop_rcr', 'start_rcr', 'modify_sync_delay'], {
    description:
      'stop_rcr: the standby still receives the changes, but does not apply them. start_rcr: it applies them again. modify_sync_delay: sets sync_delay or sync_host_delay.',
    codes,
  }),
  sync_delay: secondsField(
    'With modify_sync_delay: the standby applies each change this much later. 0: at once.',
    '15m',
  ),
  sync_host_delay: secondsField(
    'With modify_sync_delay: a longer lag, beside the delay, raises an alarm.',
    '1m',
  ),
});
type ModifyParas = Static<typeof modifyParas>;

const Settings = Type.Object({
  isStopped: Type.Optional(Type.Boolean()),
  delaySeconds: Type.Optional(Type.Integer({ minimum: 0, maximum: longestDelaySeconds })),
  lagLimitSeconds: Type.Optional(Type.Integer({ minimum: 0, maximum: longestDelaySeconds })),
});
type Settings = Static<typeof Settings>;

/** Consoles send all fields of their form, whatever the mode is. */
function settingsOf({ work_mode: mode, sync_delay: delay, sync_host_delay: limit }: ModifyParas): Settings {
  if (mode !== 'modify_sync_delay') return { isStopped: mode === 'stop_rcr' };
  if (delay === undefined && limit === undefined)
    throw parasError('sync_delay', null, 'must be given with the work_mode modify_sync_delay', codes.invalid);
  return {
    ...(delay !== undefined && { delaySeconds: delay }),
    ...(limit !== undefined && { lagLimitSeconds: limit }),
  };
}

const notRunning = ({ cluster, role, state }: Side): KlusterError =>
  new KlusterError(
    'pair_wrong_state',
    `the pair does not run: its ${role} cluster ${String(cluster)} is ${state}`,
  );

/** @returns whether the follower has got the new orders. Otherwise the watch brings them */
async function setOnStandby(
  scope: Scope,
  cluster: ClusterId,
  { isStopped, delaySeconds, lagLimitSeconds }: Settings,
) {
  const change = {
    ...(isStopped !== undefined && { isStopped }),
    ...(delaySeconds !== undefined && { delaySeconds }),
    ...(lagLimitSeconds !== undefined && { lagLimitSeconds }),
  };
  if (!(await changeSide(scope, cluster, change, { role: 'standby', states: ['running'] })))
    throw notRunning(await sideNow(scope, cluster));
  return (await keepFollowing(scope, cluster)) !== null;
}

const modifyCall = definePeerCall({
  name: 'modify',
  change: 'change the settings of a pair',
  request: Settings,
  answer: Type.Boolean(),
  deadlineMs: 20_000,
});

export const modifyHandler = definePeerHandler(modifyCall, (scope, settings) =>
  setOnStandby(scope, scope.side.cluster, settings),
);

async function runningSide(scope: Scope, paras: ModifyParas): Promise<Side> {
  settingsOf(paras);
  const side = await namedSide(scope, paras);
  if (side.state !== 'running') throw notRunning(side);
  return side;
}

export const modifyRcr = defineMission<Services>()({
  jobType: 'modify_rcr',
  aliases: [],
  touches: 'pair',
  summary: 'Stop or start a standby cluster, or set its delay',
  paras: modifyParas,
  prepared: Type.Object({ cluster: Type.Integer() }),
  example: { cluster_id: '2', work_mode: 'modify_sync_delay', sync_delay: '900' },
  doneText: 'OK',
  async admit(services, paras) {
    const { pair } = await runningSide({ services, signal: AbortSignal.timeout(admitMs) }, paras);
    // Not the lock of the cluster: after a mistake, nobody can wait for a backup before the standby stops.
    return { admitted: true, locks: [`pair-settings:${pair}`] };
  },
  prepare: async (context, paras) => ({ cluster: (await runningSide(context, paras)).cluster }),
  plan: (paras, { cluster }) =>
    serial<Services>('modify_rcr', 'change the pair', [
      {
        kind: 'step',
        key: 'modify',
        title: 'tell the standby',
        deadlineMs: 60_000,
        async run(context) {
          const side = await sideNow(context, cluster);
          const settings = settingsOf(paras);
          const isTold =
            side.role === 'standby'
              ? await setOnStandby(context, side.cluster, settings)
              : await (await peerOf(context, side)).call(modifyCall, settings, context.signal);
          if (!isTold)
            await context.note('the follower does not answer now: it gets the change when it does');
          // The watch repeats it. A standby must be able to stop while its peer is lost.
          if (side.watchErrors['peers'] === undefined) {
            const present = await sideNow(context, cluster);
            await Promise.allSettled([greet(context, present)]);
          }
          return null;
        },
      },
    ]),
  // With anything else, consoles wait for ever.
  attachment: () => null,
  attachmentIsWhole: true,
});
