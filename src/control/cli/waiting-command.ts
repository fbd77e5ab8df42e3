import { randomUUID } from 'node:crypto';
import { Option, type Command } from 'commander';
import type { JobJson } from '../../base/core/api/rest-types.ts';
import type { JsonObject } from '../../base/core/json.ts';
import { userName, type CliContext, type GlobalOptions } from './context.ts';
import { describePreview } from './describe-preview.ts';
import { duringElection } from './during-election.ts';
import { CommandExit } from './exit.ts';
import { followJob } from './follow-job.ts';
import type { ManagerApi } from './manager-api.ts';
import { printJson, printLine, remark } from './terminal.ts';

export interface WaitingOptions extends GlobalOptions {
  readonly watch?: boolean;
  readonly json?: boolean;
  readonly dryRun?: boolean;
  readonly idempotencyKey?: string;
}

/** One run of a subcommand that waits for its job, unlike the commands of the job types. */
export interface Call {
  readonly context: CliContext;
  readonly api: ManagerApi;
  readonly options: WaitingOptions;
  readonly jobType: string;
  readonly paras: JsonObject;
}

export const addWaitingFlags = (command: Command): Command =>
  command
    .option('-n, --dry-run', 'only check; change nothing')
    .addOption(new Option('-w, --watch').hideHelp())
    .option('--no-watch', 'do not wait for the end of the job')
    .option('--idempotency-key <key>', 'a name for this request; with the same name it runs only once');

export const requestOf = ({ jobType, paras }: Pick<Call, 'jobType' | 'paras'>) => ({
  job_type: jobType,
  paras,
  user_name: userName(),
});

export function submit(call: Call): ReturnType<ManagerApi['submit']> {
  const { idempotencyKey = randomUUID() } = call.options;
  return duringElection(call.context.interrupted, () => call.api.submit(requestOf(call), { idempotencyKey }));
}

export async function preview(call: Call): Promise<void> {
  const shown = await call.api.preview(requestOf(call));
  if (call.options.json === true) printJson(call.context.terminal, shown);
  else printLine(call.context.terminal, describePreview(shown));
}

export function explainFailure({ context }: Call, { error }: JobJson): void {
  if (error !== null) remark(context.terminal, `hint: ${error.hint}`);
}

export function accepted({ context: { terminal }, options }: Call, job: JobJson): void {
  const id = String(job.job_id);
  if (options.json === true) printJson(terminal, job);
  else printLine(terminal, `job ${id} accepted; follow it with: kluster job watch ${id}`);
}

/** Shows the job until its end. If it fails, the hint of its error follows, and the exit code is 1. */
export function follow(call: Call, id: number): Promise<JobJson> {
  const { context, api, options } = call;
  const json = options.json === true;
  return followJob(context, api, { id, json }).catch(async (error: unknown) => {
    if (error instanceof CommandExit && !json && !context.interrupted.aborted)
      explainFailure(call, await api.job(id));
    throw error;
  });
}
