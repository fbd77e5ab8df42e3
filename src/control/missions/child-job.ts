import { findIdempotentJob } from '../catalog/jobs.ts';
import { fromReport, KlusterError } from '../../base/core/errors/kluster-error.ts';
import type { JobId } from '../../base/core/ids.ts';
import type { Json, JsonObject } from '../../base/core/json.ts';
import type { JobView } from '../jobs/mission.ts';
import type { Step, StepContext } from '../jobs/plan.ts';
import type { Services } from '../jobs/services.ts';
import { ownUser } from '../jobs/directory.ts';

type Context = StepContext<Services>;

export interface ChildJob {
  readonly key: string;
  readonly title: string;
  readonly weight?: number;
  readonly deadlineMs: number;
  readonly jobType: string;
  readonly paras: (context: Context) => JsonObject;
  /** Computes the output of the step from the finished job; default null. */
  readonly result?: (job: JobView) => Json;
  /** What the user must learn of the finished job, which consoles hide. */
  readonly notes?: (job: JobView) => readonly string[];
  /** Undoes the changes of the job; `job` is null if it was never submitted. */
  readonly undo?: (context: Context, job: JobView | null) => Promise<void>;
}

/** Runs another job and waits for its end. A repeated step finds the job that it submitted before. */
export function childJob({ jobType, paras, result, notes, undo, ...step }: ChildJob): Step<Services> {
  return {
    kind: 'step',
    ...step,
    // The other job has its own retries.
    retry: { attempts: 1, firstDelayMs: 0, maximumDelayMs: 0 },
    async run(context) {
      const job = await runJob(context, jobType, paras(context));
      for (const note of notes?.(job) ?? []) await context.note(note);
      return result?.(job) ?? null;
    },
    async undo(context) {
      const ended = await endJob(context, { jobType });
      await undo?.(context, ended);
    },
  };
}

/** Tells a job from the others that a step submits. */
export interface Child {
  readonly jobType: string;
  /** Its idempotency key. Needed only if the step submits several jobs of this type. */
  readonly key?: string;
}

const keyOf = ({ jobId, path }: Context, { jobType, key }: Child): string =>
  key ?? `job${String(jobId)}:${path}:${jobType}`;

async function submitted(context: Context, child: Child): Promise<JobId | undefined> {
  const { database } = context.services.catalog;
  return (await database.read((sql) => findIdempotentJob(sql, keyOf(context, child))))?.id;
}

function submit(context: Context, child: Child, paras: JsonObject): Promise<JobId> {
  const { jobType } = child;
  const request = { job_type: jobType, user_name: ownUser, paras };
  const idempotencyKey = keyOf(context, child);
  return context.services.jobs.submit({ jobType, paras, request, userName: ownUser, idempotencyKey });
}

/** Submits a job once for this step. */
export const submitJob = (context: Context, jobType: string, paras: JsonObject): Promise<JobId> =>
  submit(context, { jobType }, paras);

/** @throws KlusterError with the error of the other job */
export async function runJob(context: Context, jobType: string, paras: JsonObject): Promise<JobView> {
  return succeeded(context, await submitJob(context, jobType, paras));
}

/**
 * For a job whose parameters depend on the state that it changes. A repeated step does not decide again.
 * @param decide null: no job is needed
 * @throws KlusterError with the error of the other job
 */
export async function runJobIfNeeded(
  context: Context,
  child: Child,
  decide: () => Promise<JsonObject | null>,
): Promise<JobView | null> {
  const earlier = await submitted(context, child);
  if (earlier !== undefined) return succeeded(context, earlier);
  const paras = await decide();
  return paras === null ? null : succeeded(context, await submit(context, child, paras));
}

async function succeeded(context: Context, id: JobId): Promise<JobView> {
  const job = await context.services.jobs.waitForChild(id, context.jobId, context.signal);
  if (job.status === 'done') return job;
  const message = `job ${String(id)} (${job.jobType}): ${job.error?.message ?? 'it failed'}`;
  throw fromReport({ kind: '', ...job.error, message });
}

/** Cancels the job if that is still possible, and waits for its end. Null if it was never submitted. */
export async function endJob(context: Context, child: Child): Promise<JobView | null> {
  const { jobs } = context.services;
  const id = await submitted(context, child);
  if (id === undefined) return null;
  await jobs.cancel(id).catch(ignoreEnded);
  return jobs.waitForChild(id, context.jobId, context.signal);
}

function ignoreEnded(error: unknown): void {
  if (!(error instanceof KlusterError && error.kind === 'job_not_cancellable')) throw error;
}
