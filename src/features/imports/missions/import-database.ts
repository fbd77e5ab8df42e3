import Type, { type Static } from 'typebox';
import { throwIfObstacles } from '../core/findings.ts';
import { defineMission } from '../../../control/jobs/mission.ts';
import { pointOfNoReturn, serial, type Step } from '../../../control/jobs/plan.ts';
import type { Services } from '../../../control/jobs/services.ts';
import { submitJob } from '../../../control/missions/child-job.ts';
import { readClusterAccounts } from '../../../control/missions/nodes/accounts.ts';
import { requireCluster } from '../../../control/missions/shard-parameters.ts';
import { cutoverField } from '../../../control/missions/clusters/cutover.ts';
import { beforeCutOver } from '../../../base/core/imports/import-status.ts';
import {
  completeTarget,
  createTargetDatabase,
  defineTarget,
} from '../engines/postgres/define/define-target.ts';
import { closeCluster } from '../engines/postgres/gate/cluster-gate.ts';
import { createProgress } from '../engines/postgres/rows/position.ts';
import {
  admitMs,
  check,
  checkPrepared,
  connectStep,
  exampleParas,
  placeOf,
  prepareCheck,
  requireValid,
  undoCheck,
} from './check-import.ts';
import { awaitRows, compareStep } from './follow-steps.ts';
import { advance } from './keep/advance.ts';
import { withPlan } from './keep/plan.ts';
import { changeImport, importNow, onCluster, readImports, type Place, type Scope } from './keep/sides.ts';
import { importLeftovers } from './leftovers.ts';
import { checkParas, databaseOf, limitFields, mebibyte, rateOf, sourceOf } from './parameters.ts';
import { importLock, longMs, patient } from './running-import.ts';

const importParas = Type.Object({
  ...checkParas.properties,
  ...limitFields,
  cutover: Type.Optional(
    cutoverField(
      'When the cluster gets the writes: manual (after cut_over_import), automatic (as soon as all rows are equal), or daily between two times in UTC. Default: manual.',
    ),
  ),
});
type ImportParas = Static<typeof importParas>;

/** Small disks of hosted services have this much to spare, and a transaction of 1 GB fits. */
const smallestSlotLimit = 4096 * mebibyte;
const shownWarnings = 20;

const long = { kind: 'step', deadlineMs: longMs, retry: patient } as const;

/** Nothing is changed before its end. Its undo takes back the work of all later steps. */
const checkStep = (paras: ImportParas, place: Place): Step<Services> => ({
  ...long,
  key: 'check',
  title: 'check settings, rights, definitions and values',
  weight: 4,
  async run(context) {
    const { services, signal, jobId: id } = context;
    const { catalog } = services;
    if ((await readImports(context, (imports, sql) => imports.find(sql, id))) !== undefined) return null;
    const { plan, report } = await check(context, paras, place);
    throwIfObstacles(report.findings);
    if (plan === null) throw new TypeError('the check has neither a plan nor an obstacle');
    const warnings = report.findings.filter(({ severity }) => severity === 'warning');
    for (const { object, problem } of warnings.slice(0, shownWarnings))
      await context.note(`${object}: ${problem}`);
    if (warnings.length > shownWarnings)
      await context.note(
        `${String(warnings.length - shownWarnings)} more warnings are in the output of the step`,
      );
    const { slot_limit: limit, pv_limit: rate = 0 } = paras;
    const slotLimitBytes =
      limit === undefined ? Math.max(smallestSlotLimit, Math.round(report.bytes / 4)) : limit * mebibyte;
    await catalog.database.write(async (sql) => {
      await requireCluster(catalog, sql, place.cluster);
      await catalog.imports.requireNone(sql, place.cluster, place.database);
      const figures = { totalRows: Math.round(report.rows), slotLimitBytes, bytesPerSecond: rateOf(rate) };
      await catalog.imports.add(sql, { id, ...place, ...figures, source: sourceOf(paras), plan });
    }, signal);
    return report;
  },
  async undo(context) {
    const { jobId: id } = context;
    if ((await readImports(context, (imports, sql) => imports.find(sql, id))) === undefined)
      return undoCheck(context, place);
    await changeImport(context, id, { phase: 'cancelling' }, beforeCutOver);
    await advance(context, id);
  },
});

async function definingOf(scope: Scope, id: number) {
  const one = await importNow(scope, id);
  const { application } = await readClusterAccounts(scope.services, one.cluster, scope.signal);
  return withPlan(scope, id, (request) => Promise.resolve({ ...request, administrator: application.user }));
}

const defineStep = (place: Place): Step<Services> => ({
  ...long,
  key: 'define',
  title: 'create roles and definitions',
  weight: 4,
  async run(context) {
    const defining = await definingOf(context, context.jobId);
    await createTargetDatabase(defining);
    context.faultPoint('created');
    await onCluster(context, place, (session) => closeCluster(session, place.name));
    context.faultPoint('closed');
    await defineTarget({
      ...defining,
      onProgress: (done, total) =>
        context.work({ doing: `${String(done)} of ${String(total)} definitions`, done: 0, total: 0 }),
    });
    await onCluster(context, place, async (session) => {
      await defining.prepare?.(session);
      await createProgress(session, place.name);
    });
    return null;
  },
});

const copyStep: Step<Services> = {
  ...long,
  key: 'copy',
  title: 'copy the rows',
  weight: 30,
  async run(context) {
    await changeImport(context, context.jobId, { phase: 'copying' }, ['defining']);
    const { workSeen } = await awaitRows(context, context.jobId, {
      doing: 'copying',
      rows: 'copiedRows',
      isReached: ({ stage, definitions }) => stage === 'following' && definitions !== 'applying',
    });
    return { rows: workSeen?.copiedRows ?? 0 };
  },
};

const completeStep: Step<Services> = {
  ...long,
  key: 'complete',
  title: 'create the remaining indexes and constraints',
  weight: 4,
  async run(context) {
    for (const warning of await withPlan(context, context.jobId, completeTarget)) await context.note(warning);
    return null;
  },
};

/** A job of its own, so that a failed cut-over does not undo the import. */
const orderCutOver = ({ cluster, database }: Place, cutover: string): Step<Services> => ({
  kind: 'step',
  key: 'order_cut_over',
  title: 'submit the job of the cut-over',
  deadlineMs: 60_000,
  async run(context) {
    const job = await submitJob(context, 'cut_over_import', { cluster_id: cluster, database, cutover });
    await context.note(`job ${String(job)} makes the cut-over`);
    return job;
  },
});

export const importDatabase = defineMission<Services>()({
  jobType: 'import_database',
  aliases: [],
  touches: 'installation',
  leftovers: importLeftovers,
  summary: 'Copy a running PostgreSQL database into a cluster, and keep following its changes',
  paras: importParas,
  prepared: checkPrepared,
  example: exampleParas,
  doneText: 'OK',
  async admit(services, paras) {
    await requireValid(services, paras, AbortSignal.timeout(admitMs));
    return { admitted: true, locks: [importLock(paras.cluster_id, databaseOf(paras))] };
  },
  prepare: prepareCheck,
  plan(paras, prepared) {
    const place = placeOf(paras, prepared);
    const { cutover = 'manual' } = paras;
    return serial('import_database', `import the database ${place.database}`, [
      connectStep(paras),
      checkStep(paras, place),
      defineStep(place),
      copyStep,
      completeStep,
      compareStep(({ jobId }) => jobId),
      ...(cutover === 'manual' ? [] : [pointOfNoReturn, orderCutOver(place, cutover)]),
    ]);
  },
  attachment({ id, steps, paras }) {
    const next = steps.find(({ path }) => path === 'import_database/order_cut_over')?.output;
    const followsAtOnce = typeof next === 'number' && paras['cutover'] === 'automatic';
    return { import_id: String(id), ...(followsAtOnce && { cut_over_job_id: String(next) }) };
  },
});
