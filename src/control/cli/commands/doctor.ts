import type { Command } from 'commander';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { isJsonObject, type Json } from '../../../base/core/json.ts';
import type { DoctorJson } from '../../../base/core/api/rest-types.ts';
import { printable } from '../../../base/core/printable.ts';
import { connectManager, userName, type CliContext, type GlobalOptions } from '../context.ts';
import { CommandExit, exitCodeOf } from '../exit.ts';
import type { ManagerApi } from '../manager-api.ts';
import { printJson, printLine, remark } from '../terminal.ts';
import { watchJob } from '../watch-job.ts';

interface DoctorOptions extends GlobalOptions {
  readonly cluster?: string;
  readonly json?: boolean;
  readonly repair?: boolean;
}

/** For monitoring scripts; these exit codes differ from those of other commands. */
const doctorExit = { clean: 0, differences: 1, couldNotCheck: 2 } as const;

/** `kluster doctor`: shows all differences between the catalog and the real state. */
export function addDoctorCommand(program: Command, context: CliContext): void {
  program
    .command('doctor')
    .summary('Compare the catalog with reality')
    .description(
      'Compare the catalog with the real processes, directories, ports, replication and accounts,\nand indexes and foreign keys with the rows of small tables.\n' +
        'For each difference, print what to do. Changes nothing without --repair.\n\n' +
        'Exit codes: 0 no difference, 1 differences, 2 something could not be checked.',
    )
    .option('--cluster <id or name>', 'check only this cluster')
    .option('--repair', 'first read all tables, and repair indexes that differ from their rows')
    .option('--json', 'print JSON, for programs')
    .action(async (_options: unknown, command: Command) => {
      const options = command.optsWithGlobals<DoctorOptions>();
      const api = await connectManager(context, options);
      const examine = async (): Promise<DoctorJson> => {
        if (options.repair === true) await repairIndexes(context, api, options);
        return ask(api, options.cluster);
      };
      const report = await examine().catch((error: unknown) => couldNotCheck(context, error));
      if (options.json === true) printJson(context.terminal, report);
      else printLine(context.terminal, describe(report));
      if (report.findings.length > 0) throw new CommandExit(doctorExit.differences);
      if (report.not_seen.length > 0) throw new CommandExit(doctorExit.couldNotCheck);
    });
}

function couldNotCheck(context: CliContext, error: unknown): never {
  if (!(error instanceof KlusterError) || exitCodeOf(error) === doctorExit.couldNotCheck) throw error;
  remark(context.terminal, `kluster: ${error.message}`);
  throw new CommandExit(doctorExit.couldNotCheck);
}

/** What a job could not repair is in the report afterwards. */
async function repairIndexes(
  context: CliContext,
  api: ManagerApi,
  { cluster, json }: DoctorOptions,
): Promise<void> {
  const clusters =
    cluster === undefined ? (await api.clusters()).map(({ cluster_id: id }) => String(id)) : [cluster];
  for (const id of clusters) {
    const paras = { cluster_id: id, repair: '1' };
    const reply = await api.submit({ job_type: 'check_indexes', paras, user_name: userName() });
    if (!('job_id' in reply)) throw new KlusterError('internal', 'the manager answered without a job');
    const { terminal, interrupted: signal } = context;
    await watchJob(reply.job_id, { api, terminal, signal, quiet: json === true });
  }
}

async function ask(api: ManagerApi, cluster: string | undefined): Promise<DoctorJson> {
  const paras = cluster === undefined ? {} : { cluster_id: cluster };
  const reply = await api.submit({ job_type: 'doctor', paras, user_name: userName() });
  const attachment: Json | undefined = reply.attachment;
  if (!isJsonObject(attachment) || !('findings' in attachment)) {
    throw new KlusterError('internal', 'the manager answered without a report');
  }
  return attachment as unknown as DoctorJson;
}

function describe({
  clean,
  findings,
  notices = [],
  not_seen: unseen,
  jobs_under_way: jobs,
}: DoctorJson): string {
  const lines = [
    ...[...findings, ...notices.map((notice) => ({ ...notice, what: `notice ${notice.what}` }))].flatMap(
      ({ what, where, why, to_do: remedy }) => [`${what}: ${where}`, `  why    ${why}`, `  to do  ${remedy}`],
    ),
    ...unseen.map(({ where, why }) => `not checked: ${where}: ${why}`),
    ...jobs.map((job) => `running, not checked: job ${job.job_id} ${job.job_type} (${job.phase})`),
    clean
      ? 'No differences.'
      : `${String(findings.length)} differences, ${String(unseen.length)} not checked`,
  ];
  return lines.map(printable).join('\n');
}
