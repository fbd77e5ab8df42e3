import { randomUUID } from 'node:crypto';
import type { JobJson, JobRequestJson } from '../../base/core/api/rest-types.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { userName, type CliContext } from './context.ts';
import { duringElection, isElectionFault } from './during-election.ts';
import { CommandExit, exitCodes } from './exit.ts';
import type { ManagerApi } from './manager-api.ts';
import { printJson } from './terminal.ts';
import { watchJob } from './watch-job.ts';

/** Shows a job until its end. The exit code is 1 if the job fails. */
export async function followJob(
  context: CliContext,
  api: ManagerApi,
  watched: { readonly id: number; readonly json: boolean },
): Promise<JobJson> {
  const { terminal, interrupted } = context;
  let job: JobJson;
  try {
    job = await watchJob(watched.id, { api, terminal, signal: interrupted, quiet: watched.json });
  } catch (error) {
    const isLost =
      isElectionFault(error) || (error instanceof KlusterError && error.kind === 'step_deadline');
    if (!interrupted.aborted && !isLost) throw error;
    const id = String(watched.id);
    terminal.stderr.write(`job ${id} continues; follow it with: kluster job watch ${id}\n`);
    throw interrupted.aborted ? new CommandExit(exitCodes.interrupted) : error;
  }
  if (watched.json) printJson(terminal, job);
  if (job.status !== 'done') throw new CommandExit(exitCodes.failed);
  return job;
}

/** Submits a job, also during an election, and shows it until its end. */
export async function runJob(
  context: CliContext,
  api: ManagerApi,
  request: Pick<JobRequestJson, 'job_type' | 'paras'>,
): Promise<void> {
  const idempotencyKey = randomUUID();
  const reply = await duringElection(context.interrupted, () =>
    api.submit({ ...request, user_name: userName() }, { idempotencyKey }),
  );
  if (!('job_id' in reply)) throw new Error(`${request.job_type} is not a job`);
  await followJob(context, api, { id: reply.job_id, json: false });
}
