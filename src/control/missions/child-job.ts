import { findIdempotentJob } from '../catalog/jobs.ts';
import { whileWatching } from '../../base/core/abort.ts';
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
  /** Not called again once the job exists, so it may read what the job changes. */
  readonly paras: (context: Context) => JsonObject | Promise<JsonObject>;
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
      const [earlier] = await submitted(context, { jobType });
      const job = await showingProgress(
        context,
        earlier ?? (await submitJob(context, jobType, await paras(context))),
      );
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

/** The job of a child at its n-th try. */
const atTry = (context: Context, child: Child, tries: number): Child =>
  tries === 1 ? child : { ...child, key: `${keyOf(context, child)}:${String(tries)}` };

/** The jobs of all tries so far. */
async function submitted(context: Context, child: Child): Promise<readonly JobId[]> {
  return context.services.catalog.database.read(async (sql) => {
    const ids: JobId[] = [];
    for (;;) {
      const found = await findIdempotentJob(sql, keyOf(context, atTry(context, child, ids.length + 1)));
      if (found === undefined) return ids;
      ids.push(found.id);
    }
  });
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
 * For a job whose parameters depend on the state that it changes. A repeated step finds its job. Only if that had failed before,
 * it decides again.
 * @param decide null: no job is needed
 * @throws KlusterError with the error of the other job
 */
export async function runJobIfNeeded(
  context: Context,
  child: Child,
  decide: () => Promise<JsonObject | null>,
): Promise<JobView | null> {
  const earlier = await submitted(context, child);
  const last = earlier.at(-1);
  if (last !== undefined) {
    const job = await context.services.jobs.waitForChild(last, context.jobId, context.signal);
    if (job.status === 'done' || earlier.length >= context.attempt) return succeeded(context, last);
  }
  const paras = await decide();
  if (paras === null) return null;
  return succeeded(context, await submit(context, atTry(context, child, earlier.length + 1), paras));
}

/** In ms, between looks at the progress of the other job. */
const lookMs = 1000;

function showingProgress(context: Context, id: JobId): Promise<JobView> {
  const look = async (): Promise<void> => {
    const { progress = 0, steps = [] } = (await context.services.jobs.get(id)) ?? {};
    const title = steps.find(({ state }) => state === 'running')?.title ?? 'waiting';
    context.work({
      doing: `job ${String(id)}, ${progress.toFixed(0)} %: ${title}`,
      done: progress,
      total: 0,
    });
  };
  return whileWatching({ signal: context.signal, everyMs: lookMs, look }, () => succeeded(context, id));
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
  const id = (await submitted(context, child)).at(-1);
  if (id === undefined) return null;
  await jobs.cancel(id).catch(ignoreEnded);
  return jobs.waitForChild(id, context.jobId, context.signal);
}

function ignoreEnded(error: unknown): void {
  if (!(error instanceof KlusterError && error.kind === 'job_not_cancellable')) throw error;
}
