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
      const { catalog, jobs } = context.services;
      const found = await catalog.database.read((sql) => findIdempotentJob(sql, keyOf(context, jobType)));
      if (found !== undefined) await jobs.cancel(found.id).catch(ignoreEnded);
      const ended =
        found === undefined ? null : await jobs.waitForChild(found.id, context.jobId, context.signal);
      await undo?.(context, ended);
    },
  };
}

/** A step submits at most one job of each type, so the type makes the key unique. */
const keyOf = ({ jobId, path }: Context, jobType: string): string => `job${String(jobId)}:${path}:${jobType}`;

/** Submits a job once for this step. */
export function submitJob(context: Context, jobType: string, paras: JsonObject): Promise<JobId> {
  const request = { job_type: jobType, user_name: ownUser, paras };
  const idempotencyKey = keyOf(context, jobType);
  return context.services.jobs.submit({ jobType, paras, request, userName: ownUser, idempotencyKey });
}

/** @throws KlusterError with the error of the other job */
export async function runJob(context: Context, jobType: string, paras: JsonObject): Promise<JobView> {
  const id = await submitJob(context, jobType, paras);
  const job = await context.services.jobs.waitForChild(id, context.jobId, context.signal);
  if (job.status === 'done') return job;
  const message = `job ${String(id)} (${jobType}): ${job.error?.message ?? 'it failed'}`;
  throw fromReport({ kind: '', ...job.error, message });
}

function ignoreEnded(error: unknown): void {
  if (!(error instanceof KlusterError && error.kind === 'job_not_cancellable')) throw error;
}
