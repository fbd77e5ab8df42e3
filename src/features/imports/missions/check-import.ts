import { randomInt } from 'node:crypto';
import Type, { type Static } from 'typebox';
import Value from 'typebox/value';
import { errorText } from '../../../base/core/errors/kluster-error.ts';
import { clusterId, type ClusterId } from '../../../base/core/ids.ts';
import { isPassingFault } from '../../../base/engines/faults.ts';
import { readTableBytes } from '../../../base/engines/mysql/table-use.ts';
import { defineMission } from '../../../control/jobs/mission.ts';
import { serial, type Step, type StepContext } from '../../../control/jobs/plan.ts';
import type { Services } from '../../../control/jobs/services.ts';
import { requireWholeCluster } from '../../../control/missions/clusters/admit-change.ts';
import { readShard } from '../../../control/missions/nodes/shard-now.ts';
import { CheckReport } from '../core/findings.ts';
import { checkImport as runCheck } from '../engines/postgres/check/check-import.ts';
import { dropTrialDatabase } from '../engines/postgres/check/trial.ts';
import { withSource } from '../engines/postgres/source-connection.ts';
import { compsOf, type Place, type Scope } from './keep/sides.ts';
import {
  checkParas,
  choicesOf,
  databaseOf,
  limitFields,
  rateOf,
  sourceOf,
  type CheckParas,
} from './parameters.ts';
import { longMs, patient } from './running-import.ts';

export const checkPrepared = Type.Object({ database: Type.String(), name: Type.String() });
export type CheckPrepared = Static<typeof checkPrepared>;

export const exampleParas = {
  cluster_id: '1',
  from: 'postgres://owner@db.example.com/shop',
  password: 'secret',
};

/** It does not connect to the source: consoles ask for a preview while the URL is typed. */
export async function requireValid(
  services: Services,
  paras: CheckParas,
  signal: AbortSignal,
): Promise<void> {
  sourceOf(paras);
  choicesOf(paras);
  const rules = {
    clusterId: paras.cluster_id,
    codes: { unknown: 70_503, withoutMemo: 70_503 },
    check: () => [],
  };
  await requireWholeCluster(services, rules, signal);
  const { database, imports } = services.catalog;
  await database.read((sql) => imports.requireNone(sql, paras.cluster_id, databaseOf(paras)), signal);
}

export const admitMs = 30_000;

export async function prepareCheck(
  { services, signal, jobId }: StepContext<Services>,
  paras: CheckParas,
): Promise<CheckPrepared> {
  await requireValid(services, paras, signal);
  // Another installation may import from the same server, and has the same numbers of jobs.
  const digits = String(randomInt(100_000_000)).padStart(8, '0');
  return { database: databaseOf(paras), name: `kluster_import_${String(jobId)}_${digits}` };
}

export const placeOf = (paras: CheckParas, prepared: CheckPrepared): Place => ({
  ...prepared,
  cluster: clusterId(paras.cluster_id),
});

/** A step of its own, so that a wrong address is reported at once. Later steps wait long for a source that is away. */
export const connectStep = (paras: CheckParas): Step<Services> => ({
  kind: 'step',
  key: 'connect',
  title: 'connect to the source',
  deadlineMs: 60_000,
  retry: {
    attempts: 4,
    firstDelayMs: 500,
    maximumDelayMs: 2000,
    isPassing: (error) => isPassingFault(error) && !/no answer within|ENOTFOUND/u.test(errorText(error)),
  },
  run: ({ signal }) => withSource(sourceOf(paras), signal, () => Promise.resolve(null)),
});

type Paras = CheckParas & { readonly pv_limit?: number };

/** Smaller differences between shards are ignored, as for a new table (`PLACEMENT_UNIT` of the extension). */
const unitBytes = 64 * 1024 ** 2;

async function emptiestFirst({ services, signal }: Scope, cluster: ClusterId): Promise<readonly number[]> {
  const { database, shards } = services.catalog;
  const sized = [];
  for (const { id } of await database.read((sql) => shards.listFull(sql, cluster), signal)) {
    const { access, primary } = await readShard(services, id, signal);
    sized.push({ id, units: Math.floor((await access.mysql(primary, signal, readTableBytes)) / unitBytes) });
  }
  return sized.toSorted((one, other) => one.units - other.units).map(({ id }) => id);
}

export async function check(scope: Scope, paras: Paras, place: Place): ReturnType<typeof runCheck> {
  return runCheck({
    name: place.name,
    comps: await compsOf(scope, place),
    signal: scope.signal,
    source: sourceOf(paras),
    shards: await emptiestFirst(scope, place.cluster),
    choices: choicesOf(paras),
    bytesPerSecond: rateOf(paras.pv_limit ?? 0),
  });
}

/** A manager that was killed in the check may have left the database in which it tries the definitions. */
export async function undoCheck(scope: Scope, place: Place): Promise<void> {
  await dropTrialDatabase({ name: place.name, comps: await compsOf(scope, place), signal: scope.signal });
}

export const checkImport = defineMission<Services>()({
  jobType: 'check_import',
  aliases: [],
  touches: 'installation',
  summary: 'Check whether a PostgreSQL database can be imported, and what will differ',
  paras: Type.Object({ ...checkParas.properties, pv_limit: limitFields.pv_limit }),
  prepared: checkPrepared,
  example: exampleParas,
  doneText: 'OK',
  // Functions of the source run as the superuser of a compute node, as they would in pg_restore.
  async admit(services, paras) {
    await requireValid(services, paras, AbortSignal.timeout(admitMs));
    return { admitted: true, locks: [] };
  },
  prepare: prepareCheck,
  plan: (paras, prepared) =>
    serial('check_import', 'check a database', [
      connectStep(paras),
      {
        kind: 'step',
        key: 'check',
        title: 'check settings, rights, definitions and values',
        weight: 10,
        deadlineMs: longMs,
        retry: patient,
        run: async (context) => (await check(context, paras, placeOf(paras, prepared))).report,
        undo: (context) => undoCheck(context, placeOf(paras, prepared)),
      },
    ]),
  attachment({ steps }) {
    const report = steps.find(({ path }) => path === 'check_import/check')?.output;
    return Value.Check(CheckReport, report) ? report : null;
  },
});
