import { Option, type Command } from 'commander';
import type {
  JobJson,
  JobLineJson,
  JobSummaryJson,
  ListedJobJson,
} from '../../../base/core/api/rest-types.ts';
import { printable } from '../../../base/core/printable.ts';
import { connectManager, type CliContext, type GlobalOptions } from '../context.ts';
import { formatTable, type Column } from '../table.ts';
import { printJson, printLine } from '../terminal.ts';
import { outcomeLine, waitingText } from '../watch-job.ts';
import { followJob } from '../follow-job.ts';
import { positiveNumber } from '../option-values.ts';

interface ListOptions extends GlobalOptions {
  readonly limit: number;
  readonly status?: string;
  readonly jobType?: string;
  readonly json?: boolean;
}

/** The user name in the request, and the token or system user if that differs. */
function submitter({ user_name: user, submitted_by: by }: JobSummaryJson): string {
  return by === '' || by === user ? user : `${user} (${by})`;
}

const clustersText = ({ clusters = [] }: ListedJobJson): string =>
  clusters
    .map(({ cluster_id: id, name, exists }) => `${name ?? String(id)}${exists ? '' : ' (deleted)'}`)
    .join(', ');

const columns: readonly Column<ListedJobJson>[] = [
  { title: 'job', value: (job) => job.job_id },
  { title: 'type', value: (job) => job.job_type },
  { title: 'status', value: (job) => job.status },
  { title: 'phase', value: (job) => job.phase },
  { title: 'progress', value: (job) => `${String(Math.round(job.progress))}%` },
  { title: 'user', value: submitter },
  { title: 'submitted', value: (job) => job.submitted_at.slice(0, 19).replace('T', ' ') },
  { title: 'cluster', value: (job) => clustersText(job) || null },
  { title: 'error', value: (job) => job.error?.message },
];

/** `kluster job list|show|log|watch|cancel|retry`. */
export function addJobCommands(program: Command, context: CliContext): void {
  const job = program
    .command('job')
    .description('List, show, watch, cancel and repeat jobs, and show their logs');
  addList(job, context);
  addShow(job, context);
  addLog(job, context);
  addWatch(job, context);
  addCancel(job, context);
  addRetry(job, context);
}

function addList(job: Command, context: CliContext): void {
  job
    .command('list')
    .description('List jobs, newest first')
    .option('--limit <number>', 'maximum number of jobs', positiveNumber, 20)
    .addOption(
      new Option('--status <word>', 'only jobs with this status').choices([
        'not_started',
        'ongoing',
        'done',
        'failed',
      ]),
    )
    .option('--job-type <name>', 'only jobs of this type')
    .option('--json', 'print JSON, for programs')
    .action(async (_options: unknown, command: Command) => {
      const options = command.optsWithGlobals<ListOptions>();
      const api = await connectManager(context, options);
      const { limit, status, jobType } = options;
      const list = await api.jobs({
        limit,
        ...(status === undefined ? {} : { status }),
        ...(jobType === undefined ? {} : { job_type: jobType }),
      });
      if (options.json === true) printJson(context.terminal, list);
      else printLine(context.terminal, formatTable(columns, list.jobs));
    });
}

function idCommand(
  job: Command,
  name: string,
  description: string,
  act: (
    id: number,
    options: GlobalOptions & {
      readonly json?: boolean;
      readonly watch?: boolean;
      readonly step?: string;
    },
  ) => Promise<void>,
): Command {
  return job
    .command(name)
    .description(description)
    .argument('<id>', 'job id', positiveNumber)
    .option('--json', 'print JSON, for programs')
    .action(async (id: number, _options: unknown, command: Command) => {
      await act(id, command.optsWithGlobals());
    });
}

function addShow(job: Command, context: CliContext): void {
  idCommand(job, 'show', 'Show a job with its steps', async (id, options) => {
    const shown = await (await connectManager(context, options)).job(id);
    if (options.json === true) printJson(context.terminal, shown);
    else printLine(context.terminal, describeJob(shown));
  });
}

const lineColumns: readonly Column<JobLineJson>[] = [
  { title: 'time', value: ({ at }) => at.replace('T', ' ').replace('Z', '') },
  { title: 'from', value: ({ source }) => source },
  { title: 'step', value: ({ step }) => step },
  { title: 'line', value: ({ text }) => text },
];

function addLog(job: Command, context: CliContext): void {
  idCommand(job, 'log', 'Show what the manager and the machines have done for a job', async (id, options) => {
    const lines = await (await connectManager(context, options)).jobLog(id, options.step);
    if (options.json === true) printJson(context.terminal, { lines });
    else printLine(context.terminal, formatTable(lineColumns, lines));
  }).option('--step <path>', 'only lines of this step, as in `kluster job show`');
}

function addWatch(job: Command, context: CliContext): void {
  idCommand(job, 'watch', 'Show the progress of a job and wait for its end', async (id, options) => {
    const api = await connectManager(context, options);
    await followJob(context, api, { id, json: options.json === true });
  });
}

function addCancel(job: Command, context: CliContext): void {
  idCommand(job, 'cancel', 'Cancel a job and undo its steps', async (id, options) => {
    const cancelled = await (await connectManager(context, options)).cancel(id);
    if (options.json === true) printJson(context.terminal, cancelled);
    else printLine(context.terminal, `job ${String(id)}: cancel requested`);
  });
}

function addRetry(job: Command, context: CliContext): void {
  idCommand(job, 'retry', 'Repeat a failed job', async (id, options) => {
    const api = await connectManager(context, options);
    const again = await api.retry(id);
    if (options.watch === true) {
      await followJob(context, api, { id: again.job_id, json: options.json === true });
    } else if (options.json === true) printJson(context.terminal, again);
    else printLine(context.terminal, `job ${String(again.job_id)} repeats job ${String(id)}`);
  }).option('-w, --watch', 'show progress and wait for the end');
}

function describeJob(job: JobJson): string {
  const steps = formatTable(
    [
      { title: 'step', value: (step) => step.path },
      { title: 'state', value: (step) => step.state },
      { title: 'attempt', value: (step) => step.attempt },
      { title: 'title', value: (step) => step.title },
      { title: 'reason', value: (step) => step.reason },
    ],
    job.steps,
  );
  const notes = job.notes.map((note) => `note: ${printable(note)}`);
  const head =
    job.phase === 'ended'
      ? outcomeLine(job)
      : `job ${String(job.job_id)} ${job.job_type}: ${job.phase}, ${String(Math.round(job.progress))}%`;
  const waiting = job.waiting_for.length === 0 ? [] : [printable(waitingText(job))];
  return [
    printable(head),
    ...waiting,
    `paras: ${printable(JSON.stringify(job.paras))}`,
    ...notes,
    steps,
  ].join('\n');
}
