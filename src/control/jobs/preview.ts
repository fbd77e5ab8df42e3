import { earlierDurations, jobsUnderLock } from '../catalog/jobs.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { jobId, type JobId } from '../../base/core/ids.ts';
import { median } from '../../base/core/median.ts';
import type { Json, JsonObject } from '../../base/core/json.ts';
import { checkedPrepared, type AnyMission, type JobView } from './mission.ts';
import { runBounded } from './deadline.ts';
import type { JobPreview, JobSubmission } from './directory.ts';
import type { JobEnvironment } from './environment.ts';
import { placePlan } from './placed-plan.ts';
import { plainJson } from './plain-json.ts';
import { planJson } from './plan-walk.ts';
import type { StepContext } from './plan.ts';
import { maskerOf, secretValues, shownParas, withoutSecretsOf } from './secrets.ts';
import { admittedRequest } from './submission.ts';

/** In ms; short, because a user waits for the answer. */
const deadlineMs = 20_000;
const jobsToLearnFrom = 21;
/** Higher than any real id, so that the preview sees the decisions of all unfinished jobs. */
const previewedJob = jobId(Number.MAX_SAFE_INTEGER);

/**
 * Admits, prepares and plans a request like a job, but stores nothing. `environment.services` must be the
 * services for previews. Throws the errors of the submission or the preparation.
 */
export async function previewJob<Services>(
  environment: Pick<JobEnvironment<Services>, 'database' | 'services' | 'stopping'>,
  mission: AnyMission<Services>,
  submission: Pick<JobSubmission, 'paras'>,
): Promise<JobPreview> {
  const { database, services, stopping } = environment;
  const { paras, locks } = await admittedRequest(mission, services, submission.paras);
  const shown = shownParas(mission.paras, paras as Json);
  const mask = maskerOf(secretValues(mission.paras, paras as JsonObject));
  const notes: string[] = [];
  const prepared: unknown = await runBounded({
    what: `preparing ${mission.jobType}`,
    deadlineMs,
    signal: stopping,
    run: (signal) =>
      mission.prepare(contextOf({ services, signal, note: (text) => notes.push(mask(text)) }), paras),
  }).catch((error: unknown) => {
    throw withoutSecretsOf(mission.paras, paras as JsonObject, error);
  });
  const decided = checkedPrepared(mission, plainJson(prepared, `what ${mission.jobType} prepared`));
  const known = await database.read(async (sql) => ({
    waitingFor: await waitingFor(locks, (lock) => jobsUnderLock(sql, lock)),
    durations: await earlierDurations(sql, mission.jobType, jobsToLearnFrom),
  }));
  return {
    jobType: mission.jobType,
    paras: shown,
    prepared: decided,
    plan: planJson(placePlan(mission.plan(paras, decided))),
    notes,
    waitingFor: known.waitingFor,
    expectedMs: mission.expectedMs?.(decided) ?? median(known.durations),
  };
}

function contextOf<Services>({
  services,
  signal,
  note,
}: Pick<StepContext<Services>, 'services' | 'signal'> & {
  readonly note: (text: string) => void;
}): StepContext<Services> {
  return {
    jobId: previewedJob,
    services,
    signal,
    path: 'prepare',
    attempt: 1,
    note: (text) => {
      note(text);
      return Promise.resolve();
    },
    outputOf: (path) => {
      throw new KlusterError('internal', `a preview has no step ${path} whose output could be read`);
    },
    undoOf: () => null,
    faultPoint: () => undefined,
    share: () => ({ repairs: [], switchovers: [], unwanted: [], endedRepairs: 0 }),
    isOwnJob: false,
    work: () => undefined,
  };
}

async function waitingFor(
  locks: readonly string[],
  holders: (lock: string) => Promise<readonly JobId[]>,
): Promise<JobView['waitingFor']> {
  const waiting: { readonly lock: string; readonly job: JobId }[] = [];
  for (const lock of locks) for (const job of await holders(lock)) waiting.push({ lock, job });
  return waiting;
}
