import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { KlusterError } from '../../../src/base/core/errors/kluster-error.ts';
import type { JsonObject } from '../../../src/base/core/json.ts';
import type { JobJson } from '../../../src/base/core/api/rest-types.ts';
import { answered } from '../../chaos/support/answered.ts';
import type { ProcessInstallation } from '../installation-process.ts';

const jobMs = 420_000;
const pollMs = 100;

/** Something that happens to a running job. */
export interface Disturbance {
  readonly name: string;
  /** Whether the job may fail because of it. */
  readonly mayFail: boolean;
  /** The share of the steps that have begun when it happens, from 0 to 1. */
  readonly at: number;
  readonly strike: (job: number) => Promise<void>;
}

const stepsOf = ({ steps }: JobJson): string =>
  steps
    .flatMap(({ path, state, reason }) => (reason === null ? [] : `${path} ${state}: ${reason}`))
    .join('\n');

/** @throws Error if the job does not end, or fails without a reason */
export async function runJob(
  installation: ProcessInstallation,
  { jobType, paras }: { readonly jobType: string; readonly paras: JsonObject },
  disturbance: Disturbance | null = null,
): Promise<JobJson> {
  // The manager may die when it has stored the job, and before it has answered.
  const key = randomUUID();
  const id = await answered(jobMs, () => installation.submit(jobType, paras, key));
  const deadline = performance.now() + jobMs;
  for (let coming = disturbance; ; await sleep(pollMs)) {
    const job = await answered(jobMs, () => installation.client.job(id));
    if (
      job.status === 'done' ||
      (job.status === 'failed' && coming === null && disturbance?.mayFail === true)
    )
      return job;
    if (job.status === 'failed' || performance.now() > deadline)
      throw new Error(
        `${jobType} ${String(id)} ${JSON.stringify(paras)} is ${job.status}: ${job.error?.message ?? ''}\n${stepsOf(job)}\n${job.notes.join('\n')}`,
      );
    const begun = job.steps.filter(({ started_at: start }) => start !== null).length;
    if (coming === null || begun <= coming.at * job.steps.length) continue;
    await coming.strike(id);
    coming = null;
  }
}

export async function cancel({ client }: ProcessInstallation, job: number): Promise<void> {
  try {
    await client.cancel(job);
  } catch (error) {
    if (!(error instanceof KlusterError) || error.kind !== 'job_not_cancellable') throw error;
  }
}

export async function killManager(installation: ProcessInstallation): Promise<void> {
  await installation.killManager();
  await installation.startManager();
}

export async function killAgents(installation: ProcessInstallation): Promise<void> {
  for (const { hostaddr } of installation.machines) {
    await installation.killAgent(hostaddr);
    await installation.startAgent(hostaddr);
  }
}
