import { createInterface } from 'node:readline';
import type { Command } from 'commander';
import Type from 'typebox';
import Value from 'typebox/value';
import type { PreviewJson } from '../../../base/core/api/rest-types.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { printable } from '../../../base/core/printable.ts';
import { connectManager, type CliContext, type GlobalOptions } from '../../../control/cli/context.ts';
import { duringElection } from '../../../control/cli/during-election.ts';
import { CommandExit, exitCodes, usageError } from '../../../control/cli/exit.ts';
import { documentIn } from '../../../control/cli/job-flags.ts';
import { printJson, printLine, remark } from '../../../control/cli/terminal.ts';
import {
  accepted,
  addWaitingFlags,
  follow,
  requestOf,
  submit,
  type Call,
  type WaitingOptions,
} from '../../../control/cli/waiting-command.ts';
import { watchJob } from '../../../control/cli/watch-job.ts';
import { counted } from '../../../control/missions/shapes/shape-changes.ts';
import { applyFleet, fleetLock } from '../missions/apply-fleet.ts';
import { applyPrepared, type FleetChange } from '../missions/parameters.ts';
import { exportFleet } from '../queries/export-fleet.ts';

interface ApplyOptions extends WaitingOptions {
  readonly yes?: boolean;
  readonly prune?: boolean;
  readonly deleteClusters?: string;
  readonly secretsFile?: string;
}

const Exported = Type.Object({ fleet: Type.String(), notes: Type.Array(Type.String()) });

export function addFleetCommands(program: Command, context: CliContext): void {
  program
    .command('export')
    .description('Print all clusters with their sizes, variables and backup settings as YAML')
    .action(async (_options: unknown, command: Command) => {
      const api = await connectManager(context, command.optsWithGlobals<GlobalOptions>());
      const { attachment } = await api.submit(requestOf({ jobType: exportFleet.jobType, paras: {} }));
      const { fleet, notes } = Value.Parse(Exported, attachment);
      printLine(context.terminal, fleet.replace(/\n$/, ''));
      for (const note of notes) remark(context.terminal, printable(`note: ${note}`));
    });
  const command = program
    .command('apply')
    .description('Show how the clusters differ from a YAML file, and make them match it')
    .argument('<file>', 'as `kluster export` writes it; - for standard input')
    .option('-y, --yes', 'make the changes without asking')
    .option(
      '--prune',
      'also remove shards, nodes, poolers, variables and backup storages, and keep fewer backups, as the file says',
    )
    .option(
      '--delete-clusters <names>',
      'delete these clusters, which the file lacks, with all their data (separated by commas)',
      (names: string, earlier: string | undefined) => (earlier === undefined ? names : `${earlier},${names}`),
    )
    .option('--secrets-file <file>', 'YAML with passwords and keys; - for standard input')
    .option('--json', 'print JSON, for programs');
  addWaitingFlags(command).action((file: string) =>
    apply(context, file, command.optsWithGlobals<ApplyOptions>()),
  );
}

async function apply(context: CliContext, file: string, options: ApplyOptions): Promise<void> {
  const { secretsFile, prune, deleteClusters, dryRun, json, yes } = options;
  if (file === '-' && secretsFile === '-')
    throw usageError('only one of the two files can be the standard input');
  const paras = {
    fleet: await documentIn('the argument of apply', file, { mayBeSecret: false }),
    ...(secretsFile !== undefined && { secrets: await documentIn('--secrets-file', secretsFile) }),
    prune,
    delete_clusters: deleteClusters,
  };
  const call = {
    context,
    options,
    api: await connectManager(context, options),
    jobType: applyFleet.jobType,
    paras,
  };
  const located = (error: unknown): never => refuse(context, { file, secretsFile }, error);
  if (dryRun !== true) await awaitEarlier(call);
  const preview = await duringElection(context.interrupted, () => call.api.preview(requestOf(call))).catch(
    located,
  );
  const { changes, digest } = Value.Parse(applyPrepared, preview.prepared);
  const isEnd = dryRun === true || changes.length === 0;
  if (json !== true) printLine(context.terminal, describe(changes, preview));
  else if (isEnd) printJson(context.terminal, preview);
  if (isEnd) return;
  if (yes !== true)
    await confirm(context, changes.length, json !== true && ![file, secretsFile].includes('-'));
  const job = await submit({ ...call, paras: { ...paras, digest } }).catch(located);
  if (!('job_id' in job)) throw new Error(`${call.jobType} is not a job`);
  if (options.watch === false) accepted(call, job);
  else await follow(call, job.job_id);
}

/** The job of an interrupted command goes on. The difference is known only after its end. */
async function awaitEarlier({ context: { terminal, interrupted }, api, options }: Call): Promise<void> {
  const { jobs } = await duringElection(interrupted, () => api.jobs({ lock: fleetLock }));
  for (const { job_id: id } of jobs.filter(({ phase }) => phase !== 'ended').toReversed()) {
    remark(terminal, `waiting for job ${String(id)}, which applies a file`);
    await watchJob(id, { api, terminal, signal: interrupted, quiet: options.json === true });
  }
}

/** Prints one line for each problem, in the form that editors can jump to. */
function refuse(
  { terminal }: CliContext,
  names: { readonly file: string; readonly secretsFile: string | undefined },
  error: unknown,
): never {
  if (!(error instanceof KlusterError) || !error.violations.some(({ field }) => field.startsWith('line ')))
    throw error;
  for (const { field, value, rule } of error.violations) {
    const [, line = '', secrets, path = 'this'] =
      /^line (\d+)( of the secrets)?(?:: (.*))?$/s.exec(field) ?? [];
    const name = (secrets === undefined ? names.file : names.secretsFile) ?? '';
    remark(terminal, printable(`${name}:${line}: ${path} is ${value ?? 'missing'}: ${rule}`));
  }
  remark(terminal, `error: ${counted(error.violations.length, 'problem')}; nothing was changed`);
  throw new CommandExit(exitCodes.usage);
}

const signOf = ({ removes, jobType }: FleetChange): string =>
  removes === true ? '-' : /^(create|add)_/.test(jobType) ? '+' : '~';

function describe(changes: readonly FleetChange[], { notes, waiting_for: waiting }: PreviewJson): string {
  return [
    ...changes.map((change) => `${signOf(change)} ${change.of}: ${change.title}`),
    ...notes.map((note) => `note: ${note}`),
    ...waiting.map(
      ({ job_id: job }) => `note: job ${String(job)} is applying a file, so the difference will change`,
    ),
    changes.length === 0 ? 'nothing to do' : counted(changes.length, 'change'),
  ]
    .map(printable)
    .join('\n');
}

async function confirm(
  { terminal, interrupted }: CliContext,
  changes: number,
  mayAsk: boolean,
): Promise<void> {
  if (!mayAsk || !terminal.interactive || !process.stdin.isTTY)
    throw usageError(`nothing was changed. To make ${counted(changes, 'change')}, run this again with --yes`);
  terminal.stderr.write('Make these changes? [y/N] ');
  const lines = createInterface({ input: process.stdin, signal: interrupted });
  const answer = await lines[Symbol.asyncIterator]().next();
  lines.close();
  interrupted.throwIfAborted();
  if (answer.done !== true && /^\s*y(es)?\s*$/i.test(answer.value)) return;
  remark(terminal, 'nothing was changed');
  throw new CommandExit(exitCodes.failed);
}
