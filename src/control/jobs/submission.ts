import type { MetadataDatabase } from '../catalog/database/database.ts';
import { clustersOf } from '../catalog/nodes/clusters-of.ts';
import { findIdempotentJob, insertJob } from '../catalog/jobs.ts';
import type { NewJob, StoredJob } from '../catalog/job-records.ts';
import { isDeadlineError } from '../../base/core/abort.ts';
import { KlusterError, violationsError } from '../../base/core/errors/kluster-error.ts';
import type { JobId } from '../../base/core/ids.ts';
import { sortedJson, type Json, type JsonObject } from '../../base/core/json.ts';
import { normaliseParas, parseParameters } from '../../base/core/parameters/parse.ts';
import { references } from '../../base/core/parameters/references.ts';
import { requestSignature, seal } from '../../base/core/trust/seal.ts';
import type { JobSubmission } from './directory.ts';
import { storedEvent, type JobEvent } from './job-event.ts';
import type { AnyMission, AnyParas } from './mission.ts';
import { shownParas, shownRequest, withoutSecretsOf } from './secrets.ts';

interface SubmissionEnvironment<Services> {
  readonly database: MetadataDatabase;
  readonly services: Services;
  readonly secret: string;
}

const maximumKeyLength = 255;
const maximumLockLength = 255;
/** Width of `cluster_general_job_log.user_name`. */
const maximumUserNameLength = 128;
/** Width of `kluster_jobs.submitted_by`. */
const maximumSubmitterLength = 255;

/**
 * Digest to recognise a repeated request. It is keyed with the installation's secret, so that nobody can
 * guess a weak password from the stored digest.
 */
function requestDigest(secret: string, mission: string, { paras, userName }: JobSubmission): string {
  return requestSignature(secret, `job\n${mission}\n${userName}\n${sortedJson(normaliseParas(paras))}`);
}

/** The locks of an admitted job, without duplicates. */
async function admittedLocks<Services>(
  mission: AnyMission<Services>,
  services: Services,
  paras: AnyParas,
): Promise<readonly string[]> {
  const admission = await mission.admit(services, paras).catch((error: unknown) => {
    if (isDeadlineError(error))
      throw new KlusterError(
        'admission_deadline',
        `the checks for ${mission.jobType} have timed out; a table may be locked`,
      );
    throw withoutSecretsOf(mission.paras, paras as JsonObject, error);
  });
  if (!admission.admitted) throw violationsError(admission.violations);
  for (const lock of admission.locks) {
    if (lock === '' || lock.length > maximumLockLength) {
      throw new KlusterError(
        'internal',
        `${mission.jobType} asks for a lock with an impossible name: ${lock}`,
      );
    }
  }
  return [...new Set(admission.locks)].sort();
}

/** Validates the parameters and returns them with the locks of the job. Throws all violations. */
export async function admittedRequest<Services>(
  mission: AnyMission<Services>,
  services: Services,
  given: Json | undefined,
): Promise<{ readonly paras: AnyParas; readonly locks: readonly string[] }> {
  const parsed = parseParameters(mission.paras, given);
  if (!parsed.ok) throw violationsError(parsed.violations);
  return { paras: parsed.value, locks: await admittedLocks(mission, services, parsed.value) };
}

export const submittedEvent = (at: Date): JobEvent => ({
  sequence: 1,
  at,
  type: 'job',
  status: 'not_started',
  phase: 'queued',
  progress: 0,
  cancelRequested: false,
  cancellable: true,
  error: null,
});

/** The same object as `loadJobs` would return for the new job. */
function asStored(id: JobId, job: NewJob): StoredJob {
  return {
    ...job,
    id,
    phase: 'queued',
    cancelRequested: false,
    pastPointOfNoReturn: false,
    error: null,
    notes: [],
    progress: 0,
    startedAt: null,
    endedAt: null,
    prepared: undefined,
    plan: null,
    steps: [],
    lastSequence: 1,
  };
}

/**
 * The job of an earlier request with the same idempotency key.
 * @throws KlusterError idempotency_conflict when the key belongs to a different request
 */
async function earlierJob(
  database: MetadataDatabase,
  idempotency: NonNullable<NewJob['idempotency']>,
): Promise<JobId | undefined> {
  const earlier = await database.read((sql) => findIdempotentJob(sql, idempotency.key));
  if (earlier === undefined || earlier.digest === idempotency.digest) return earlier?.id;
  throw new KlusterError(
    'idempotency_conflict',
    `job ${String(earlier.id)} has the same Idempotency-Key, but was another request`,
  );
}

function idempotencyOf(secret: string, mission: string, submission: JobSubmission): NewJob['idempotency'] {
  const { idempotencyKey: key } = submission;
  if (key === undefined) return undefined;
  if (key === '' || key.length > maximumKeyLength) {
    throw new KlusterError(
      'bad_request',
      `an Idempotency-Key must have 1 to ${String(maximumKeyLength)} characters, got ${String(key.length)}`,
    );
  }
  return { key, digest: requestDigest(secret, mission, submission) };
}

/**
 * Checks a request and stores it as a job. Returns only the id if the request was a repetition. If the
 * parameters break a rule, it throws all violations and changes nothing.
 */
export async function submitJob<Services>(
  environment: SubmissionEnvironment<Services>,
  mission: AnyMission<Services>,
  submission: JobSubmission,
): Promise<{ readonly id: JobId; readonly job?: StoredJob }> {
  const { database, services, secret } = environment;
  const idempotency = idempotencyOf(secret, mission.jobType, submission);
  const earlier = idempotency === undefined ? undefined : await earlierJob(database, idempotency);
  if (earlier !== undefined) return { id: earlier };
  const { paras, locks } = await admittedRequest(mission, services, submission.paras);
  const named = await database.read((sql) => clustersOf(sql, references(mission.paras, paras as Json)));
  const known = named.filter((id) => id !== null);
  const submittedAt = new Date();
  const newJob: NewJob = {
    jobType: mission.jobType,
    userName: submission.userName.slice(0, maximumUserNameLength),
    submittedBy: (submission.submittedBy ?? '').slice(0, maximumSubmitterLength),
    traceparent: submission.traceparent ?? null,
    locks,
    clusters: known.length === named.length ? known : null,
    sealedParas: seal(secret, 'job-parameters', JSON.stringify(paras)),
    paras: shownParas(mission.paras, paras as Json),
    retryOf: submission.retryOf ?? null,
    submittedAt,
    request: shownRequest(mission.paras, submission.request),
    idempotency,
  };
  const id = await database.write((sql) => insertJob(sql, newJob, storedEvent(submittedEvent(submittedAt))));
  return { id, job: asStored(id, newJob) };
}
