import Type from 'typebox';
import { sleep } from '../../../base/core/timing.ts';
import { defineMission } from '../../../control/jobs/mission.ts';
import { serial, type Step, type StepContext } from '../../../control/jobs/plan.ts';
import type { Services } from '../../../control/jobs/services.ts';
import type { ImportRecord } from '../../../control/catalog/imports/imports.ts';
import type { RowsFacts } from '../core/rows-progress.ts';
import { changeImport, importNow } from './keep/sides.ts';
import { keepWorker, throwIfStopped } from './keep/worker.ts';
import { importFields } from './parameters.ts';
import {
  importAttachment,
  importLock,
  longMs,
  namedImport,
  patient,
  requireImport,
  type PhaseRule,
} from './running-import.ts';

const pollMs = 300;
/** In ms; a job names what it has waited for so long. */
const noteAfterMs = 10_000;

/** Shows the progress until the facts of the operation are as wanted. */
export async function awaitRows(
  context: StepContext<Services>,
  id: number,
  wanted: {
    readonly doing: string;
    readonly rows: 'copiedRows' | 'comparedRows';
    isReached(facts: RowsFacts): boolean;
  },
): Promise<ImportRecord> {
  const noted = new Set<string>();
  let wellAt = performance.now();
  for (;;) {
    const facts = await keepWorker(context, id);
    const one = await importNow(context, id);
    throwIfStopped(one);
    if (facts !== null && 'stage' in facts && wanted.isReached(facts)) return one;
    const { problem = null, [wanted.rows]: done = 0 } = one.workSeen ?? {};
    const doing = problem === null ? wanted.doing : `waiting: ${problem}`;
    context.work({ doing, done, total: Math.max(done, one.totalRows), unit: 'rows' });
    if (problem === null) wellAt = performance.now();
    else if (performance.now() - wellAt > noteAfterMs && noted.size < 20 && !noted.has(doing)) {
      noted.add(doing);
      await context.note(doing);
    }
    await sleep(pollMs, context.signal);
  }
}

/** The number of the job is that of the comparison, so a repeated step continues it. */
export const compareStep = (idOf: (context: StepContext<Services>) => number): Step<Services> => ({
  kind: 'step',
  key: 'compare',
  title: 'compare all rows',
  weight: 10,
  deadlineMs: longMs,
  retry: patient,
  async run(context) {
    const id = idOf(context);
    await changeImport(context, id, { comparison: context.jobId });
    await changeImport(context, id, { phase: 'comparing' }, ['copying']);
    const { workSeen } = await awaitRows(context, id, {
      doing: 'comparing',
      rows: 'comparedRows',
      isReached: ({ comparison }) => comparison?.isDone === true,
    });
    await changeImport(context, id, { phase: 'following', comparedAt: new Date() }, [
      'comparing',
      'following',
    ]);
    const rows = workSeen?.comparedRows ?? 0;
    await context.note(`all ${String(rows)} rows are equal`);
    return { rows };
  },
});

const rule: PhaseRule = {
  phases: ['following'],
  otherwise: 'rows can be compared again only between the copy and the cut-over',
};

export const compareImport = defineMission<Services>()({
  jobType: 'compare_import',
  aliases: [],
  touches: 'named clusters',
  summary: 'Compare all rows of an import with its source again',
  paras: Type.Object(importFields),
  prepared: namedImport,
  example: { cluster_id: '1' },
  doneText: 'OK',
  async admit(services, paras) {
    const one = await requireImport(services, paras, rule);
    throwIfStopped(one);
    return { admitted: true, locks: [importLock(one.cluster, one.database)] };
  },
  prepare: async ({ services }, paras) => ({ importId: (await requireImport(services, paras, rule)).id }),
  plan: (_, { importId }) =>
    serial('compare_import', 'compare an import', [
      {
        ...compareStep(() => importId),
        async undo(context) {
          await changeImport(context, importId, { comparison: 0 });
        },
      },
    ]),
  attachment: importAttachment,
});
