import { connect } from 'node:net';
import { once } from 'node:events';
import type { Command } from 'commander';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { parseInvitation } from '../../../base/core/api/join-exchange.ts';
import { isMachineKeys, parseMachineKeys } from '../../../base/core/trust/machine-keys.ts';
import { colonAddress } from '../../../base/core/model.ts';
import { groupPorts, readGroupState } from '../../manager/group-file.ts';
import { ensureHome, type Home } from '../../manager/home.ts';
import { readHomeConfig } from '../../manager/home-config.ts';
import { isManagersHome, readMetadataCredentials, storeMachineKeys } from '../../manager/secrets.ts';
import { acceptInvitation, storeBundle } from '../../manager/join.ts';
import { connectManager, homeOf, type CliContext, type GlobalOptions } from '../context.ts';
import { duringElection } from '../during-election.ts';
import { FreePorts } from '../free-port.ts';
import { formatTable } from '../table.ts';
import { pastedInvitation } from '../pasted-invitation.ts';
import { printJson, printLine, remark } from '../terminal.ts';
import { chooseConfig, type ChosenByUser } from '../up/choose-config.ts';
import { lockHome } from '../up/lock-home.ts';
import { setUpForGroup, setUpMachine } from '../up/set-up-machine.ts';
import { runJob } from '../follow-job.ts';
import { hostWithoutPort, positiveNumber } from '../option-values.ts';
import { describeMayFail } from './status.ts';
import { addListCommand, machineColumns } from './topology.ts';
import { completeHome } from './up.ts';
import { unlessForbidden } from '../../../base/core/errors/has-code.ts';

/** With three machines, any one of them can fail. */
const enough = 3;
const connectMs = 5000;

/** `kluster machine`: lists machines, and adds machines that also run a manager. */
export function addMachineCommands(program: Command, context: CliContext): void {
  const machine = addListCommand(program, 'machine', 'machines', async (options) => {
    const machines = await (await connectManager(context, options)).machines();
    if (options.json === true) printJson(context.terminal, { machines });
    else printLine(context.terminal, formatTable(machineColumns, machines));
  });
  machine.description('List machines, and add machines that run a manager');
  machine
    .command('invite')
    .description('Print an invitation for another machine')
    .argument('[address]', 'address of a machine that runs nodes, but no manager')
    .option(
      '--manager',
      'the machine runs another manager, and gets the secrets of the installation; the invitation can be used once, within an hour',
    )
    .action(async (address: string | undefined, _options: unknown, command: Command) => {
      const options = command.optsWithGlobals<GlobalOptions & { readonly manager?: boolean }>();
      if ((address === undefined) === (options.manager !== true))
        throw new KlusterError('usage', 'give either the address of the machine, or --manager');
      const api = await connectManager(context, options);
      if (address === undefined) {
        // A single manager becomes one of several here.
        if ((await unlessForbidden(readHomeConfig(homeOf(context, options)))) !== undefined)
          await setUpForGroup(context);
        printLine(context.terminal, await api.invite());
      } else printLine(context.terminal, await api.inviteMachine(address));
      remark(context.terminal, 'on the other machine run `kluster machine join`, and paste this line there');
    });
  machine
    .command('join')
    .description(
      'Accept an invitation, which is read from standard input: make this machine a part of the installation',
    )
    .option(
      '--hostaddr <address>',
      'address of this machine (default: the one that it reaches the others from)',
      hostWithoutPort,
    )
    .option('--port <number>', 'port of the API (default 35001, or the next free one)', positiveNumber)
    .option(
      '--agent-port <number>',
      'port of the agent (default 35002, or the next free one)',
      positiveNumber,
    )
    .action(async (_options: unknown, command: Command) => {
      await join(context, command.optsWithGlobals<GlobalOptions & ChosenByUser>());
    });
}

async function join(context: CliContext, options: GlobalOptions & ChosenByUser): Promise<void> {
  const home = homeOf(context, options);
  await ensureHome(home);
  await setUpMachine(context, home);
  const lock = await lockHome(home, context.interrupted);
  const ports = new FreePorts();
  try {
    if ((await becomePart(context, home, { options, ports })) === 'agent') return;
    // It has no servers yet, and may be what the clusters need to work again.
    const completion = { home, options: { home: home.directory, cluster: false, waits: false }, ports };
    await duringElection(context.interrupted, () => completeHome(context, completion));
    await beTakenIn(context, home);
  } finally {
    await ports.release();
    await lock.release();
  }
}

interface Joining {
  readonly options: ChosenByUser;
  readonly ports: FreePorts;
}

/** @returns what this machine will run */
async function becomePart(
  context: CliContext,
  home: Home,
  { options, ports }: Joining,
): Promise<'agent' | 'manager'> {
  // If only the configuration exists, an earlier attempt has stopped early and can be repeated.
  if ((await readHomeConfig(home)) !== undefined && (await readMetadataCredentials(home)) !== undefined) {
    if ((await readGroupState(home))?.phase === 'waiting') {
      await setUpForGroup(context);
      return 'manager';
    }
    throw new KlusterError(
      'configuration',
      `${home.directory} has an installation already; remove it with \`kluster down --purge\`, or use another home`,
    );
  }
  const invitation = await pastedInvitation(context, 'kluster machine invite');
  if (isMachineKeys(invitation)) {
    await becomeMachine(context, home, { invitation, options });
    return 'agent';
  }
  const { urls } = parseInvitation(invitation);
  // Before the invitation is used: it can be used once.
  await setUpForGroup(context);
  const hostaddr = options.hostaddr ?? (await ownAddress(urls[0] ?? ''));
  const say = (text: string): void => remark(context.terminal, text);
  const bundle = await acceptInvitation(invitation, context.interrupted);
  const config = await chooseConfig(home, { ...options, hostaddr }, { ports, say });
  const consensusPort = await ports.port(hostaddr, groupPorts.consensus);
  const channelPort = await ports.port(hostaddr, Math.max(groupPorts.channel, consensusPort + 1));
  await storeBundle(home, bundle, { config, consensusPort, channelPort });
  return 'manager';
}

async function becomeMachine(
  { terminal }: CliContext,
  home: Home,
  { invitation, options }: { readonly invitation: string; readonly options: ChosenByUser },
): Promise<void> {
  const { hostaddr, port, agentPort } = options;
  if (hostaddr !== undefined || port !== undefined || agentPort !== undefined)
    throw new KlusterError(
      'usage',
      'the invitation has the address of this machine, so `join` takes no options; `kluster agent` takes the port',
    );
  if (isManagersHome(home))
    throw new KlusterError('configuration', `${home.directory} has an installation with a manager already`);
  const keys = parseMachineKeys(invitation);
  await storeMachineKeys(home, keys);
  printLine(
    terminal,
    `This machine is ${keys.hostaddr} of the installation. Start its agent now: kluster agent`,
  );
}

/** The address of this machine in its connections to the managers. */
async function ownAddress(url: string): Promise<string> {
  const { hostname, port } = new URL(url);
  const socket = connect({ host: hostname.replaceAll(/[[\]]/g, ''), port: Number(port) });
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(connectMs) });
    return socket.localAddress ?? hostname;
  } catch (error) {
    throw new KlusterError('manager_unreachable', `The manager at ${url} does not answer`, { cause: error });
  } finally {
    socket.destroy();
  }
}

async function beTakenIn(context: CliContext, home: Home): Promise<void> {
  const config = await readHomeConfig(home);
  if (config === undefined) throw new Error('the home has no configuration');
  const api = await connectManager(context, { home: home.directory });
  const peer = colonAddress(config);
  remark(context.terminal, `the managers add ${peer}`);
  await runJob(context, api, { job_type: 'raft_mission', paras: { task_type: 'add_peer', peer } });
  printLine(context.terminal, 'This machine runs a manager of the installation.');
  // With one manager more, another one may become the leader.
  const status = () => duringElection(context.interrupted, () => api.status());
  const { managers, metadata } = await status();
  if (managers.length >= enough && metadata.nodes.length === 1) {
    remark(context.terminal, 'the metadata server gets replicas, so that its machine may fail as well');
    const paras = { cluster_id: '-1', nodes: String(enough - 1) };
    await runJob(context, api, { job_type: 'add_nodes', paras });
  }
  printLine(context.terminal, describeMayFail(await status()));
}
