import type { Command } from 'commander';
import Value from 'typebox/value';
import { connectManager, type CliContext } from '../../../../control/cli/context.ts';
import { CommandExit, exitCodes } from '../../../../control/cli/exit.ts';
import { followJob } from '../../../../control/cli/follow-job.ts';
import { addJobFlags, parasFromFlags, type JobCommand } from '../../../../control/cli/job-flags.ts';
import { printJson, printLine, remark } from '../../../../control/cli/terminal.ts';
import {
  accepted,
  addWaitingFlags,
  explainFailure,
  follow,
  preview,
  requestOf,
  submit,
  type Call,
  type WaitingOptions,
} from '../../../../control/cli/waiting-command.ts';
import { outcomeLine, watchJob } from '../../../../control/cli/watch-job.ts';
import { KlusterError, violationsError } from '../../../../base/core/errors/kluster-error.ts';
import type { Json } from '../../../../base/core/json.ts';
import { secretMask } from '../../../../base/core/parameters/secrecy.ts';
import { CheckReport } from '../../core/findings.ts';
import { ImportList, type ImportStatus } from '../../../../base/core/imports/import-status.ts';
import { parseSourceUrl } from '../../../../base/core/imports/source-address.ts';
import { reportText, statusText } from '../import-text.ts';

const jobTypes = {
  start: 'import_database',
  status: 'list_imports',
  compare: 'compare_import',
  'cut-over': 'cut_over_import',
  return: 'return_import',
  finish: 'finish_import',
  cancel: 'cancel_import',
  update: 'update_import',
} as const;

/** `kluster import` and its subcommands. Unlike the commands of the job types they wait, and answer in words. */
export function addImportCommands(program: Command, context: CliContext): void {
  const group = program
    .command('import')
    .summary('Import a running PostgreSQL database, with a way back')
    .usage('[command] --cluster <id or name> [options]')
    .description(
      'Import a running PostgreSQL database, with a way back.\n\n' +
        '  kluster import --from postgres://user@host/database --password-file FILE --cluster NAME [--dry-run]\n\n' +
        '`kluster import start --help` lists all options.',
    );
  for (const [word, jobType] of Object.entries(jobTypes)) {
    const job = context.jobs.find((candidate) => candidate.jobType === jobType);
    if (job !== undefined) addSubcommand(group.command(word, { isDefault: word === 'start' }), job, context);
  }
}

function addSubcommand(command: Command, job: JobCommand, context: CliContext): void {
  const { jobType, summary } = job;
  command.summary(summary).description(`${summary}\n\nJob type ${jobType}.`);
  addJobFlags(command, job, { cluster_id: '--cluster' });
  command.option('--json', 'print JSON, for programs');
  if (jobType !== jobTypes.status && jobType !== jobTypes.update) addWaitingFlags(command);
  command.action(async () => {
    const options = command.optsWithGlobals<WaitingOptions>();
    const paras = await parasFromFlags(job, command, { cluster_id: '--cluster' });
    requireUrl(paras['from']);
    const call = { context, api: await connectManager(context, options), options, jobType, paras };
    if (jobType === jobTypes.status) return showStatus(call);
    if (options.dryRun !== true) return run(call);
    return jobType === jobTypes.start ? check(call) : preview(call);
  });
}

/** Before anything is sent, because it may contain a password. */
function requireUrl(url: Json | undefined): void {
  if (typeof url !== 'string') return;
  const place = parseSourceUrl(url);
  if (!('rule' in place)) return;
  throw violationsError([{ field: '--from', value: secretMask, rule: place.rule, code: 70_027 }]);
}

async function importsOf({
  api,
  paras: { cluster_id: cluster, database },
}: Call): Promise<readonly ImportStatus[]> {
  const paras = {
    ...(cluster !== undefined && { cluster_id: cluster }),
    ...(database !== undefined && { database }),
  };
  const reply = await api.submit(requestOf({ jobType: jobTypes.status, paras }));
  return Value.Parse(ImportList, reply.attachment).imports;
}

async function showStatus(call: Call): Promise<void> {
  const { terminal } = call.context;
  const imports = await importsOf(call);
  if (call.options.json === true) return printJson(terminal, { imports });
  // An import that has ended is of no interest when its database has a newer one.
  const shown = imports.filter(
    (one) =>
      one ===
      imports.find((newest) => newest.cluster_id === one.cluster_id && newest.database === one.database),
  );
  return printLine(terminal, shown.length === 0 ? 'No imports.' : shown.map(statusText).join('\n\n'));
}

/** The exit code is 1 if the database cannot be imported. */
async function check(call: Call): Promise<void> {
  const { api, context, options } = call;
  const { terminal, interrupted: signal } = context;
  const reply = await submit({ ...call, jobType: 'check_import' });
  if (!('job_id' in reply)) throw new KlusterError('internal', 'the manager answered without a job');
  if (options.watch === false) return accepted(call, reply);
  if (options.json !== true)
    remark(terminal, `Job ${String(reply.job_id)} checks the database. This can take minutes.`);
  const job = await watchJob(reply.job_id, { api, terminal, signal, quiet: true });
  if (job.status !== 'done') {
    if (options.json === true) printJson(terminal, job);
    remark(terminal, outcomeLine(job));
    explainFailure(call, job);
    throw new CommandExit(exitCodes.failed);
  }
  const report = Value.Parse(CheckReport, job.attachment);
  if (options.json === true) printJson(terminal, report);
  else printLine(terminal, reportText(report));
  if (report.findings.some(({ severity }) => severity === 'error')) throw new CommandExit(exitCodes.failed);
}

async function run(call: Call): Promise<void> {
  const { context, api, options } = call;
  const reply = await submit(call);
  if (!('job_id' in reply)) return showStatus(call);
  if (options.watch === false) return accepted(call, reply);
  const json = options.json === true;
  const job = await follow(call, reply.job_id);
  if (json) return;
  const { import_id: id, cut_over_job_id: next } = job.attachment ?? {};
  if (typeof next === 'string') await followJob(context, api, { id: Number(next), json });
  const own = (await importsOf(call)).find((one) => String(one.import_id) === id);
  if (own !== undefined) printLine(context.terminal, statusText(own));
}
