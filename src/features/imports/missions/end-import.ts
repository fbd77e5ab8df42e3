import Type from 'typebox';
import { jobsUnderLock } from '../../../control/catalog/jobs.ts';
import { withDeadline } from '../../../base/core/abort.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { flag } from '../../../base/core/parameters/fields.ts';
import { parasError } from '../../../base/core/parameters/violation.ts';
import { defineMission } from '../../../control/jobs/mission.ts';
import { serial, type Step, type StepContext } from '../../../control/jobs/plan.ts';
import type { Services } from '../../../control/jobs/services.ts';
import type { ImportRecord } from '../../../control/catalog/imports/imports.ts';
import { beforeCutOver, hasEnded } from '../../../base/core/imports/import-status.ts';
import { awaitWayBack } from '../engines/postgres/way-back/state.ts';
import { advance, alone, isSwitching, settled } from './keep/advance.ts';
import { changeImport, importNow, onSource } from './keep/sides.ts';
import { abandonSwitch, settleByCluster } from './keep/switch.ts';
import { codes, importFields } from './parameters.ts';
import {
  importAttachment,
  importLock,
  longMs,
  namedImport,
  requireImport,
  requirePhase,
  type PhaseRule,
} from './running-import.ts';

type Context = StepContext<Services>;

const cancelRule: PhaseRule = {
  phases: [...beforeCutOver, 'cutting_over', 'cancelling'],
  otherwise:
    'after the cut-over an import cannot be cancelled. `kluster import return` gives the writes to the source, and `kluster import finish` ends the import',
};

const finishRule: PhaseRule = {
  phases: ['cutting_over', 'cut_over', 'returning', 'returned', 'finishing'],
  otherwise:
    'an import is finished only after its cut-over. Before it, `kluster import cancel` ends the import',
};

const lostFields = {
  without_source: Type.Optional(
    flag({
      description: '1: the source is lost for ever, so nothing is removed there. Default: 0.',
      codes,
      example: '0',
    }),
  ),
  without_cluster: Type.Optional(
    flag({
      description: '1: the cluster is lost for ever, so nothing is removed there. Default: 0.',
      codes,
      example: '0',
    }),
  ),
};

interface EndParas {
  readonly without_source?: boolean;
  readonly without_cluster?: boolean;
  readonly open_source?: boolean;
}

/** A job that copies or waits for its window would never give up its lock. */
async function cancelOtherJobs(
  { services, signal }: Context,
  { cluster, database }: ImportRecord,
): Promise<void> {
  const { catalog, jobs } = services;
  const others = await catalog.database.read(
    (sql) => jobsUnderLock(sql, importLock(cluster, database)),
    signal,
  );
  for (const job of others.toReversed())
    await jobs.cancel(job).catch((error: unknown) => {
      if (!(error instanceof KlusterError && error.kind === 'job_not_cancellable')) throw error;
    });
  for (const job of others) await jobs.waitFor(job, signal);
}

/** In ms. */
const lastChangesMs = 30_000;

/** A source that is behind is no reason to keep the import. */
async function awaitLastChanges(context: Context, { id, name }: ImportRecord): Promise<void> {
  await withDeadline(lastChangesMs, context.signal, (signal) =>
    onSource({ ...context, signal }, id, (session) => awaitWayBack(session, name, signal)),
  ).catch(async (error: unknown) => {
    context.signal.throwIfAborted();
    await context.note(`the source may lack the last changes of the cluster: ${errorText(error)}`);
  });
}

/** Finds out which side has the writes, from the sides that are not lost. */
function settleWithout(context: Context, id: number, paras: EndParas): Promise<ImportRecord> {
  if (paras.without_source !== true && paras.without_cluster !== true) return settled(context, id);
  return alone(context, id, async (one) => {
    if (!isSwitching(one)) return one;
    return paras.without_cluster === true ? abandonSwitch(context, one) : settleByCluster(context, one);
  });
}

/** When the step has recorded the wish and fails, the watch goes on with it. */
const endStep = (id: number, phase: 'cancelling' | 'finishing', paras: EndParas): Step<Services> => ({
  kind: 'step',
  key: 'remove',
  title: 'remove what the import has made',
  deadlineMs: longMs,
  retry: { attempts: 8, firstDelayMs: 500, maximumDelayMs: 5000 },
  async run(context) {
    const {
      without_source: isSourceLost = false,
      without_cluster: isClusterLost = false,
      open_source: opens = false,
    } = paras;
    const found = await importNow(context, id);
    if (hasEnded(found.phase)) return null;
    const wishes = {
      ...(opens && { sourceEnd: 'open' as const }),
      ...(isSourceLost && { sourceEnd: 'lost' as const }),
      ...(isClusterLost && { isClusterLost }),
    };
    if (phase === 'cancelling') {
      // The undo of the import's own job needs them.
      await changeImport(context, id, wishes, beforeCutOver);
      await cancelOtherJobs(context, found);
    }
    const now = await settleWithout(context, id, paras);
    if (now.phase === 'cut_over' && phase === 'finishing' && !isSourceLost && !isClusterLost)
      await awaitLastChanges(context, now);
    await alone(context, id, async (one) => {
      if (hasEnded(one.phase)) return;
      const rule = phase === 'cancelling' ? cancelRule : finishRule;
      requirePhase(one, isSwitching(one) ? { ...rule, phases: [] } : rule);
      await changeImport(context, id, { phase, ...wishes });
    });
    context.faultPoint('recorded');
    await advance(context, id);
    if (isSourceLost)
      await context.note(
        `objects whose names begin with ${found.name} stay on the source. If it comes back, drop its replication slot`,
      );
    return null;
  },
});

const common = {
  aliases: [],
  touches: 'named clusters' as const,
  prepared: namedImport,
  example: { cluster_id: '1' },
  doneText: 'OK',
  attachment: importAttachment,
};

export const cancelImport = defineMission<Services>()({
  ...common,
  jobType: 'cancel_import',
  summary: 'Undo an import before its cut-over: remove all that it has made on the source and in the cluster',
  paras: Type.Object({ ...importFields, ...lostFields }),
  async admit(services, paras) {
    const { id } = await requireImport(services, paras, cancelRule);
    return { admitted: true, locks: [`import-end:${String(id)}`] };
  },
  prepare: async ({ services }, paras) => ({
    importId: (await requireImport(services, paras, cancelRule)).id,
  }),
  plan: (paras, { importId }) =>
    serial('cancel_import', 'cancel an import', [endStep(importId, 'cancelling', paras)]),
});

export const finishImport = defineMission<Services>()({
  ...common,
  jobType: 'finish_import',
  summary: 'End an import after its cut-over or its return. No changes flow any more',
  paras: Type.Object({
    ...importFields,
    open_source: Type.Optional(
      flag({
        description: '1: the source accepts writes again, although the cluster has them. Default: 0.',
        codes,
        example: '0',
      }),
    ),
    ...lostFields,
  }),
  async admit(services, paras) {
    if (paras.open_source === true && paras.without_source === true)
      throw parasError('open_source', 1, 'must be 0 when the source is lost', codes.invalid);
    const one = await requireImport(services, paras, finishRule);
    return { admitted: true, locks: [importLock(one.cluster, one.database)] };
  },
  prepare: async ({ services }, paras) => ({
    importId: (await requireImport(services, paras, finishRule)).id,
  }),
  plan: (paras, { importId }) =>
    serial('finish_import', 'finish an import', [endStep(importId, 'finishing', paras)]),
});
