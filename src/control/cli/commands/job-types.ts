import type { Command } from 'commander';
import { connectManager, userName, type CliContext, type GlobalOptions } from '../context.ts';
import { addJobFlags, flagName, parasFromFlags, type JobCommand } from '../job-flags.ts';
import { printJson, printLine } from '../terminal.ts';
import { waitingText } from '../watch-job.ts';
import { describePreview } from '../describe-preview.ts';
import { followJob } from '../follow-job.ts';

interface JobTypeOptions extends GlobalOptions {
  readonly watch?: boolean;
  readonly json?: boolean;
  readonly dryRun?: boolean;
  readonly idempotencyKey?: string;
}

/** One command per job type: `create_cluster` → `kluster create-cluster`. */
export function addJobTypeCommands(program: Command, context: CliContext): void {
  for (const job of context.jobs) addJobTypeCommand(program, flagName(job.jobType), job, context);
}

const shortNames: ReadonlyMap<string, string> = new Map([['resize-cluster', 'resize']]);

export function addJobTypeCommand(parent: Command, name: string, job: JobCommand, context: CliContext): void {
  const command = parent
    .command(name)
    .summary(job.summary)
    .description(`${job.summary}\n\nJob type ${job.jobType}.`)
    .option('-w, --watch', 'show progress and wait for the end')
    .option('-n, --dry-run', 'only show what would be done, or why it is refused')
    .option('--json', 'print JSON, for programs')
    .option(
      '--idempotency-key <key>',
      'a name for this request; if you send it again with the same name, it runs only once',
    );
  const short = shortNames.get(name);
  if (short !== undefined) command.alias(short);
  addJobFlags(command, job);
  command.action(async () => {
    await submitJob(context, job, command);
  });
}

async function submitJob(context: CliContext, job: JobCommand, command: Command): Promise<void> {
  const options = command.optsWithGlobals<JobTypeOptions>();
  const paras = await parasFromFlags(job, command);
  const api = await connectManager(context, options);
  const request = { job_type: job.jobType, paras, user_name: userName() };
  if (options.dryRun === true) {
    const preview = await api.preview(request);
    if (options.json === true) printJson(context.terminal, preview);
    else printLine(context.terminal, describePreview(preview));
    return;
  }
  const { idempotencyKey } = options;
  const reply = await api.submit(request, idempotencyKey === undefined ? {} : { idempotencyKey });
  if (!('job_id' in reply)) {
    printJson(context.terminal, options.json === true ? reply : reply.attachment);
  } else if (options.watch === true) {
    await followJob(context, api, { id: reply.job_id, json: options.json === true });
  } else if (options.json === true) {
    printJson(context.terminal, reply);
  } else {
    const id = String(reply.job_id);
    printLine(context.terminal, `job ${id} accepted; follow it with: kluster job watch ${id}`);
    // The job is accepted, also if the manager cannot tell more now.
    const waiting = await api.job(reply.job_id).then(waitingText, () => '');
    if (waiting !== '') printLine(context.terminal, `job ${id} is ${waiting}`);
  }
}
