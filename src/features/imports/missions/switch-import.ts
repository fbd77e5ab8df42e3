import Type from 'typebox';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { integer } from '../../../base/core/parameters/fields.ts';
import { parasError } from '../../../base/core/parameters/violation.ts';
import { sleep } from '../../../base/core/timing.ts';
import { isPassingFault } from '../../../base/engines/faults.ts';
import { defineMission } from '../../../control/jobs/mission.ts';
import {
  parallel,
  pointOfNoReturn,
  serial,
  type Step,
  type StepContext,
} from '../../../control/jobs/plan.ts';
import type { Services } from '../../../control/jobs/services.ts';
import { cutoverField, cutoverTime, isDue } from '../../../control/missions/clusters/cutover.ts';
import { LagTrend } from '../core/rows/lag-trend.ts';
import { alone, settled } from './keep/advance.ts';
import { changeImport, importNow } from './keep/sides.ts';
import { switchToCluster, switchToSource } from './keep/switch.ts';
import { keepSlot } from './keep/slot.ts';
import { activate } from './keep/target.ts';
import { keepWorker, throwIfStopped } from './keep/worker.ts';
import { codes, importFields } from './parameters.ts';
import {
  importAttachment,
  importLock,
  longMs,
  namedImport,
  patient,
  requireImport,
  requirePhase,
  type PhaseRule,
} from './running-import.ts';

type Context = StepContext<Services>;

const pollMs = 200;
const windowPollMs = 1000;
/** In ms; a switch begins only when the other side is at most so far behind. */
const smallLagMs = 1000;
const switchMs = 1_800_000;

const switchParas = Type.Object({
  ...importFields,
  max_pause: Type.Optional(
    integer({
      description:
        'How long writes may wait, in ms. An attempt that needs longer is given up and repeated. Default: 1000.',
      unit: 'ms',
      codes,
      minimum: 100,
      maximum: 600_000,
      example: '1000',
    }),
  ),
  timeout: Type.Optional(
    integer({
      description: 'Seconds for which attempts are repeated. Default: 60.',
      unit: 'seconds',
      codes,
      minimum: 1,
      maximum: 86_400,
      example: '60',
    }),
  ),
});
type SwitchParas = Type.Static<typeof switchParas> & { readonly cutover?: string };

interface Direction {
  readonly rule: PhaseRule;
  readonly from: 'following' | 'cut_over';
  readonly during: 'cutting_over' | 'returning';
  readonly to: 'cut_over' | 'returned';
  readonly title: string;
  readonly perform: typeof switchToCluster;
}

const toCluster: Direction = {
  rule: {
    phases: ['following', 'cutting_over'],
    otherwise: 'a cut-over is possible once, after all rows were copied and compared',
  },
  from: 'following',
  during: 'cutting_over',
  to: 'cut_over',
  title: 'give the writes to the cluster',
  perform: switchToCluster,
};

const toSource: Direction = {
  rule: {
    phases: ['cut_over', 'cutting_over', 'returning'],
    otherwise: 'a return is possible only after the cut-over, and before the import is finished',
  },
  from: 'cut_over',
  during: 'returning',
  to: 'returned',
  title: 'give the writes to the source',
  perform: switchToSource,
};

/** Null while no changes flow. */
async function lagOf(
  context: Context,
  id: number,
): Promise<{ readonly lagMs: number | null; readonly problem: string | null; readonly isApplying: boolean }> {
  const facts = await keepWorker(context, id);
  const one = await importNow(context, id);
  if (one.cutOverAt === null) throwIfStopped(one);
  const definitions = (facts !== null && 'stage' in facts ? facts.definitions : undefined) ?? 'current';
  const works = facts?.error === null;
  return {
    lagMs: works && definitions === 'current' ? facts.lagMs : null,
    problem:
      one.workSeen?.problem ??
      (definitions === 'current' ? null : 'the cluster is getting the last DDL of the source'),
    isApplying: works && definitions === 'applying',
  };
}

/**
 * Waits until changes flow with little lag. It gives up when the lag has not shrunk for some time.
 * @param isTime whether to go on; until then problems do not count
 */
async function awaitFlow(context: Context, id: number, isTime: () => boolean = () => true): Promise<void> {
  let trend = new LagTrend(performance.now());
  for (;;) {
    const { lagMs, problem, isApplying } = await lagOf(context, id);
    if (!isTime()) {
      await sleep(windowPollMs, context.signal);
      trend = new LagTrend(performance.now());
      continue;
    }
    // It takes as long as the changed tables are large.
    if (isApplying) trend = new LagTrend(performance.now());
    if (lagMs !== null && lagMs <= smallLagMs) return;
    trend.add(lagMs, performance.now());
    if (trend.isStuck)
      throw new KlusterError(
        'import_not_flowing',
        `the changes of import ${String(id)} do not flow: ${problem ?? 'the lag does not shrink'}`,
      );
    context.work({ doing: problem ?? 'catching up', done: 0, total: 0, ...(lagMs !== null && { lagMs }) });
    await sleep(pollMs, context.signal);
  }
}

/** The import has not followed it yet. The next attempt waits for that. */
class DdlInTheWay extends KlusterError {}

/** The decision is made in the databases. So after every interruption they are asked which side has the writes. */
function switchStep(id: number, direction: Direction, paras: SwitchParas): Step<Services> {
  const { cutover = 'automatic', max_pause: pauseMs, timeout } = paras;
  const { rule, from, during, to, title, perform } = direction;
  return {
    kind: 'step',
    key: 'switch',
    title,
    weight: 4,
    deadlineMs: longMs,
    retry: { ...patient, isPassing: (error) => error instanceof DdlInTheWay || isPassingFault(error) },
    async run(context) {
      const before = await settled(context, id);
      if (before.phase === to) return null;
      requirePhase(before, { ...rule, phases: [from] });
      if (!isDue(cutover, new Date()))
        await context.note(`the cluster gets the writes ${cutoverTime(cutover)}`);
      await awaitFlow(context, id, () => isDue(cutover, new Date()));
      try {
        const switched = await alone(context, id, async (one) => {
          if (!(await changeImport(context, id, { phase: during }, [from])))
            requirePhase(await importNow(context, id), { ...rule, phases: [] });
          context.faultPoint('recorded');
          return perform(context, one, {
            pauseMs,
            patienceMs: timeout === undefined ? undefined : timeout * 1000,
            reached: context.faultPoint,
          });
        });
        if (switched.pauseMs !== null) await context.note(`writes waited for ${String(switched.pauseMs)} ms`);
        return { pause_ms: switched.pauseMs, attempts: switched.attempts };
      } catch (error) {
        context.signal.throwIfAborted();
        if ((await settled(context, id)).phase === to) return null;
        const isDdl = error instanceof KlusterError && error.kind === 'import_source_changed';
        throw isDdl ? new DdlInTheWay(error.kind, error.message) : error;
      }
    },
    async undo(context) {
      if ((await settled(context, id)).phase !== to) return;
      throw new KlusterError(
        'import_wrong_phase',
        `the switch was decided already, and stays: import ${String(id)} is ${to.replace('_', ' ')}`,
      );
    },
  };
}

const activateStep = (id: number): Step<Services> => ({
  kind: 'step',
  key: 'activate',
  title: 'enable the remaining triggers, and refresh materialized views',
  deadlineMs: longMs,
  async run(context) {
    for (const warning of await activate(context, id)) await context.note(warning);
    return null;
  },
});

const wayBackStep = (id: number): Step<Services> => ({
  kind: 'step',
  key: 'way_back',
  title: 'remove the slot, and start the way back',
  deadlineMs: longMs,
  async run(context) {
    await keepSlot(context, id);
    await awaitFlow(context, id).catch(async (error: unknown) => {
      // The cut-over has succeeded. The watch keeps trying, and raises an alarm.
      if (!(error instanceof KlusterError && error.kind === 'import_not_flowing')) throw error;
      await context.note(`the cluster has the writes, but ${error.message}`);
    });
    return null;
  },
});

const common = {
  aliases: [],
  touches: 'named clusters' as const,
  prepared: namedImport,
  example: { cluster_id: '1' },
  doneText: 'OK',
  priority: 'urgent' as const,
  attachment: importAttachment,
};

export const cutOverImport = defineMission<Services>()({
  ...common,
  jobType: 'cut_over_import',
  summary: 'Let the source of an import refuse writes, and the cluster take them',
  paras: Type.Object({
    ...switchParas.properties,
    cutover: Type.Optional(
      cutoverField('When: automatic (now), or daily between two times in UTC. Default: automatic.'),
    ),
  }),
  async admit(services, paras) {
    if (paras.cutover === 'manual')
      throw parasError(
        'cutover',
        paras.cutover,
        'must be automatic, or two times in UTC like 02:00-04:30',
        codes.invalid,
      );
    const one = await requireImport(services, paras, toCluster.rule);
    throwIfStopped(one);
    return { admitted: true, locks: [importLock(one.cluster, one.database)] };
  },
  prepare: async ({ services }, paras) => ({
    importId: (await requireImport(services, paras, toCluster.rule)).id,
  }),
  plan: (paras, { importId: id }) =>
    serial('cut_over_import', 'cut over', [
      switchStep(id, toCluster, paras),
      pointOfNoReturn,
      parallel('after', 'complete the cut-over', [activateStep(id), wayBackStep(id)]),
    ]),
});

export const returnImport = defineMission<Services>()({
  ...common,
  jobType: 'return_import',
  summary: 'Give the writes back to the source of an import, without losing one',
  paras: switchParas,
  async admit(services, paras) {
    const one = await requireImport(services, paras, toSource.rule);
    return { admitted: true, locks: [importLock(one.cluster, one.database)] };
  },
  prepare: async ({ services }, paras) => ({
    importId: (await requireImport(services, paras, toSource.rule)).id,
  }),
  plan: (paras, { importId: id }) =>
    serial('return_import', 'return to the source', [
      switchStep(id, toSource, paras),
      pointOfNoReturn,
      {
        kind: 'step',
        key: 'stop',
        title: 'end the way back',
        deadlineMs: switchMs,
        run: (context) => keepWorker(context, id).then(() => null),
      },
    ]),
});
