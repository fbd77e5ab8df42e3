import type { Command } from 'commander';
import Type from 'typebox';
import Value from 'typebox/value';
import { connectManager, type CliContext } from '../../../../control/cli/context.ts';
import { usageError } from '../../../../control/cli/exit.ts';
import { addJobFlags, parasFromFlags, type JobCommand } from '../../../../control/cli/job-flags.ts';
import { pastedInvitation } from '../../../../control/cli/pasted-invitation.ts';
import { printJson, printLine, remark } from '../../../../control/cli/terminal.ts';
import {
  accepted,
  addWaitingFlags,
  follow,
  preview,
  requestOf,
  submit,
  type Call,
  type WaitingOptions,
} from '../../../../control/cli/waiting-command.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { JsonObject } from '../../../../base/core/json.ts';
import { looksSecret } from '../../../../base/core/parameters/secrecy.ts';
import { PairList, type PairStatus } from '../../../../base/core/pairs/pair-status.ts';
import { pairText } from '../../../../control/cli/pair-text.ts';

interface Subcommand {
  readonly jobType: string;
  /** Default: that of the job type. */
  readonly summary?: string;
  /** Parameters that the name of the command stands for. */
  readonly fixed?: JsonObject;
  readonly unused?: readonly string[];
}

const modify = (mode: string, summary: string, unused: readonly string[]): Subcommand => ({
  jobType: 'modify_rcr',
  summary,
  fixed: { work_mode: mode },
  unused: ['work_mode', ...unused],
});
const times = ['sync_delay', 'sync_host_delay'];

const subcommands: Readonly<Record<string, Subcommand>> = {
  status: { jobType: 'list_rcr' },
  invite: { jobType: 'invite_rcr' },
  create: { jobType: 'create_rcr' },
  stop: modify('stop_rcr', 'Let the standby receive the changes without applying them', times),
  start: modify('start_rcr', 'Let a stopped standby apply the changes again', times),
  set: modify('modify_sync_delay', 'Set the delay of the standby, or the lag that raises an alarm', []),
  switch: { jobType: 'manualsw_rcr' },
  drill: { jobType: 'rcr_drill' },
  promote: { jobType: 'promote_rcr' },
  return: { jobType: 'return_rcr' },
  delete: { jobType: 'delete_rcr' },
};

/** The published API names a pair by both of its clusters. Here one is enough. */
const forOtherClients = new Set(['master_info', 'slave_info', 'slave_rcr_meta', 'rcr_id']);

const shortFlags = {
  cluster_id: '--cluster',
  delay_sync: '--delay',
  sync_delay: '--delay',
  sync_host_delay: '--lag-limit',
  allow_sw_delay: '--timeout',
};

interface StandbyOptions extends WaitingOptions {
  readonly primary?: string;
}

/** `kluster standby` and its subcommands. They wait for their jobs, and end with the state of the pair. */
export function addStandbyCommands(program: Command, context: CliContext): void {
  const group = program
    .command('standby')
    .description('Keep a standby cluster, here or at a second site; switch to it, or promote it');
  for (const [word, subcommand] of Object.entries(subcommands)) {
    const whole = context.jobs.find(({ jobType }) => jobType === subcommand.jobType);
    if (whole === undefined) continue;
    const { summary = whole.summary, unused = [], fixed } = subcommand;
    const fields = Object.entries(whole.paras.properties).filter(
      ([name]) => !forOtherClients.has(name) && !unused.includes(name),
    );
    const job = { ...whole, summary, paras: Type.Object(Object.fromEntries(fields)) };
    addSubcommand(group.command(word), { job, fixed }, context);
  }
}

function addSubcommand(
  command: Command,
  { job, fixed }: { readonly job: JobCommand; readonly fixed: JsonObject | undefined },
  context: CliContext,
): void {
  const { jobType, summary } = job;
  command.summary(summary).description(`${summary}\n\nJob type ${jobType}.`);
  addJobFlags(command, job, shortFlags);
  if (jobType === 'create_rcr')
    command.option(
      '--primary <id or name>',
      'the primary cluster, if it is in this installation. Otherwise the command asks for an invitation',
    );
  command.option('--json', 'print JSON, for programs');
  if (jobType !== 'list_rcr' && jobType !== 'invite_rcr') addWaitingFlags(command);
  command.action(async () => {
    const options = command.optsWithGlobals<StandbyOptions>();
    const paras = { ...(await parasFromFlags(job, command, shortFlags)), ...fixed };
    if (fixed?.['work_mode'] === 'modify_sync_delay' && !times.some((name) => name in paras))
      throw usageError('Give --delay, --lag-limit, or both');
    const call = { context, api: await connectManager(context, options), options, jobType, paras };
    if (jobType === 'list_rcr') return showStatus(call);
    if (jobType === 'invite_rcr') return invite(call);
    const complete = jobType === 'create_rcr' ? await withPrimary(call, options.primary) : call;
    return options.dryRun === true ? preview(complete) : run(complete);
  });
}

async function withPrimary(call: Call, primary: string | undefined): Promise<Call> {
  const { api, context, paras } = call;
  if (primary !== undefined) {
    if ('invitation' in paras) throw usageError('Give either --primary or --invitation-file');
    if (looksSecret(primary))
      throw usageError('--primary takes a cluster. Paste an invitation, or use --invitation-file');
    const { cluster_id: id } = await api.cluster(primary).catch((error: unknown) => {
      if (!(error instanceof KlusterError && error.kind === 'cluster_not_found')) throw error;
      throw usageError(
        `This installation has no cluster ${primary}. For one at another site, run \`kluster standby invite\` there, and leave out --primary`,
      );
    });
    return { ...call, paras: { ...paras, master_info: { cluster_id: id } } };
  }
  if ('invitation' in paras) return call;
  const invitation = await pastedInvitation(context, 'kluster standby invite');
  if (invitation === '') throw usageError('Give --primary, or an invitation of `kluster standby invite`');
  return { ...call, paras: { ...paras, invitation } };
}

const Invited = Type.Object({
  invitation: Type.String(),
  valid_hours: Type.String(),
  shards: Type.String(),
});

/** Only the invitation goes to standard output, so that it can be sent through a pipe. */
async function invite(call: Call): Promise<void> {
  const { terminal } = call.context;
  const { attachment } = await call.api.submit(requestOf(call));
  if (call.options.json === true) return printJson(terminal, attachment);
  const { invitation, valid_hours: hours, shards } = Value.Parse(Invited, attachment);
  printLine(terminal, invitation);
  return remark(
    terminal,
    `At the other site, create an empty cluster with --shards ${shards}. Run \`kluster standby create --cluster NAME\` ` +
      `there, and paste this line. It is valid for ${hours} hours, and opens all rows of the cluster: keep it secret.`,
  );
}

async function pairsOf({ api, paras: { cluster_id: cluster } }: Call): Promise<readonly PairStatus[]> {
  const paras = cluster === undefined ? {} : { cluster_id: cluster };
  const reply = await api.submit(requestOf({ jobType: 'list_rcr', paras }));
  return Value.Parse(PairList, reply.attachment).pairs;
}

async function showStatus(call: Call): Promise<void> {
  const { terminal } = call.context;
  const pairs = await pairsOf(call);
  if (call.options.json === true) return printJson(terminal, { pairs });
  const none = 'cluster_id' in call.paras ? 'The cluster is in no pair.' : 'No cluster is in a pair.';
  return printLine(terminal, pairs.length === 0 ? none : pairs.map((one) => pairText(one)).join('\n\n'));
}

async function run(call: Call): Promise<void> {
  const reply = await submit(call);
  if ('job_id' in reply) {
    if (call.options.watch === false) return accepted(call, reply);
    await follow(call, reply.job_id);
    if (call.options.json === true) return undefined;
  }
  return showStatus(call);
}
