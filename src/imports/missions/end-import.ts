import Type from 'typebox';
import { jobsUnderLock } from '../../catalog/jobs.ts';
import { KlusterError } from '../../core/errors/kluster-error.ts';
import { flag } from '../../core/parameters/fields.ts';
import { parasError } from '../../core/parameters/violation.ts';
import { defineMission } from '../../jobs/mission.ts';
import { serial, type Step, type StepContext } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import type { ImportRecord } from '../catalog/imports.ts';
import { beforeCutOver, hasEnded } from '../core/import-status.ts';
import { advance, alone, settled } from './keep/advance.ts';
import { changeImport, importNow } from './keep/sides.ts';
import { settleByCluster } from './keep/switch.ts';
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

const withoutSource = Type.Optional(
  flag({
    description: '1: the source is lost for ever, so nothing is removed there. Default: 0.',
    codes,
    example: '0',
  }),
);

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

interface Ending {
  readonly rule: PhaseRule;
  readonly phase: 'cancelling' | 'finishing';
  readonly sourceEnd: ImportRecord['sourceEnd'];
}

/** When the step has recorded the wish and fails, the watch goes on with it. */
const endStep = (id: number, { rule, phase, sourceEnd }: Ending): Step<Services> => ({
  kind: 'step',
  key: 'remove',
  title: 'remove what the import has made',
  deadlineMs: longMs,
  retry: { attempts: 8, firstDelayMs: 500, maximumDelayMs: 5000 },
  async run(context) {
    const found = await importNow(context, id);
    if (hasEnded(found.phase)) return null;
    if (sourceEnd === 'lost') {
      await changeImport(context, id, { sourceEnd });
      await context.note(
        `objects whose names begin with ${found.name} stay on the source. If it comes back, drop its replication slot`,
      );
    }
    if (phase === 'cancelling') await cancelOtherJobs(context, found);
    if (['cutting_over', 'returning'].includes((await importNow(context, id)).phase))
      await (sourceEnd === 'lost'
        ? alone(context, id, (one) => settleByCluster(context, one))
        : settled(context, id));
    await alone(context, id, async (one) => {
      if (hasEnded(one.phase)) return;
      requirePhase(one, {
        ...rule,
        phases: rule.phases.filter((known) => known !== 'cutting_over' && known !== 'returning'),
      });
      await changeImport(context, id, { phase, sourceEnd });
    });
    context.faultPoint('recorded');
    await advance(context, id);
    return null;
  },
});

const common = {
  aliases: [],
  prepared: namedImport,
  example: { cluster_id: '1' },
  doneText: 'OK',
  attachment: importAttachment,
};

export const cancelImport = defineMission<Services>()({
  ...common,
  jobType: 'cancel_import',
  summary: 'Undo an import before its cut-over: remove all that it has made on the source and in the cluster',
  paras: Type.Object({ ...importFields, without_source: withoutSource }),
  async admit(services, paras) {
    const { id } = await requireImport(services, paras, cancelRule);
    return { admitted: true, locks: [`import-end:${String(id)}`] };
  },
  prepare: async ({ services }, paras) => ({
    importId: (await requireImport(services, paras, cancelRule)).id,
  }),
  plan: ({ without_source: isLost }, { importId }) =>
    serial('cancel_import', 'cancel an import', [
      endStep(importId, {
        rule: cancelRule,
        phase: 'cancelling',
        sourceEnd: isLost === true ? 'lost' : 'usual',
      }),
    ]),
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
    without_source: withoutSource,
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
  plan({ open_source: opens, without_source: isLost }, { importId }) {
    const sourceEnd = opens === true ? 'open' : 'usual';
    return serial('finish_import', 'finish an import', [
      endStep(importId, {
        rule: finishRule,
        phase: 'finishing',
        sourceEnd: isLost === true ? 'lost' : sourceEnd,
      }),
    ]);
  },
});
