import type { Command } from 'commander';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { connectManager, type CliContext } from '../../../control/cli/context.ts';
import { duringElection } from '../../../control/cli/during-election.ts';
import { addJobFlags, parasFromFlags, type JobCommand } from '../../../control/cli/job-flags.ts';
import { printJson, printLine } from '../../../control/cli/terminal.ts';
import {
  accepted,
  addWaitingFlags,
  follow,
  preview,
  submit,
  type WaitingOptions,
} from '../../../control/cli/waiting-command.ts';
import { drainMachine } from '../missions/drain.ts';
import { getHealing, setHealing } from '../missions/healing.ts';
import { replaceMachine } from '../missions/replace/mission.ts';
import { returnMachine } from '../missions/return.ts';

interface Task {
  readonly name: string;
  readonly job: JobCommand;
  /** What the command says when its job is done. */
  readonly result: (address: string, isRegistered: boolean) => string;
}

const tasks: readonly Task[] = [
  {
    name: 'drain',
    job: drainMachine,
    result: (address) => `${address} may go down now. Afterwards run: kluster machine return ${address}`,
  },
  { name: 'return', job: returnMachine, result: (address) => `${address} is in service.` },
  {
    name: 'replace',
    job: replaceMachine,
    result: (address, isRegistered) =>
      isRegistered
        ? `${address} stays registered. \`kluster status\` shows what is left on it.`
        : `${address} is replaced. If it still runs, run \`kluster uninstall\` there.`,
  },
];

/** Adds subcommands to `kluster machine`. */
export function addMachineTasks(program: Command, context: CliContext): void {
  const machine = program.commands.find((command) => command.name() === 'machine');
  if (machine === undefined) throw new Error('there is no command machine');
  for (const task of tasks) addTask(machine, context, task);
  addHeal(machine, context);
}

function addTask(machine: Command, context: CliContext, { name, job, result }: Task): void {
  const command = machine
    .command(name)
    .summary(job.summary)
    .description(`${job.summary}\n\nJob type ${job.jobType}.`)
    .argument('[address]', 'address of the machine, instead of --hostaddr')
    .option('--json', 'print JSON, for programs');
  addJobFlags(addWaitingFlags(command), job);
  command.action(async (given: string | undefined) => {
    const options = command.optsWithGlobals<WaitingOptions & { readonly hostaddr?: string }>();
    const address = given ?? options.hostaddr;
    if (address === undefined || address !== (options.hostaddr ?? address))
      throw new KlusterError('usage', `give the address of one machine: kluster machine ${name} ADDRESS`);
    command.setOptionValue('hostaddr', address);
    const paras = await parasFromFlags(job, command);
    const api = await connectManager(context, options);
    const call = { context, api, options, jobType: job.jobType, paras };
    if (options.dryRun === true) return preview(call);
    const reply = await submit(call);
    if (!('job_id' in reply)) throw new KlusterError('internal', 'the manager answered without a job');
    const { interrupted, terminal } = context;
    if (options.watch === false)
      return accepted(call, await duringElection(interrupted, () => api.job(reply.job_id)));
    const { steps } = await follow(call, reply.job_id);
    if (options.json !== true)
      printLine(terminal, result(address, !steps.some(({ path }) => path === 'replace_machine/remove')));
    return undefined;
  });
}

function addHeal(machine: Command, context: CliContext): void {
  const command = machine
    .command('heal')
    .summary(setHealing.summary)
    .description(`${setHealing.summary}\n\nWithout options, show the setting. \`--after off\` ends it.`)
    .option('-n, --dry-run', 'only check; change nothing')
    .option('--json', 'print JSON, for programs');
  addJobFlags(command, setHealing);
  command.action(async () => {
    const options = command.optsWithGlobals<WaitingOptions & { readonly after?: string }>();
    if (/^(off|never)$/i.test(options.after ?? '')) command.setOptionValue('after', '0');
    const isChange = Object.keys(command.opts()).some((option) => option !== 'json' && option !== 'dryRun');
    const job = isChange ? setHealing : getHealing;
    const paras = isChange ? await parasFromFlags(setHealing, command) : {};
    const api = await connectManager(context, options);
    const call = { context, api, options, jobType: job.jobType, paras };
    if (isChange && options.dryRun === true) return preview(call);
    const reply = await submit(call);
    const number = (key: string): number => Number(reply.attachment?.[key]);
    if (options.json === true) printJson(context.terminal, reply.attachment);
    else printLine(context.terminal, healingText(number('after'), number('at_once'), number('pv_limit')));
    return undefined;
  });
}

function healingText(seconds: number, atOnce: number, limit: number): string {
  if (seconds === 0) return 'Healing is off: only `kluster machine replace` replaces a dead machine.';
  const speed = limit === 0 ? '' : `, each with at most ${String(limit)} MiB/s`;
  return `The manager replaces a machine that has been dead for ${String(seconds)} s: ${String(atOnce)} servers at a time${speed}.`;
}
