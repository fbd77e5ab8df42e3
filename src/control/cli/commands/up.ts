import type { Command } from 'commander';
import { readKeys } from '../../../agent/trust/read-keys.ts';
import { registerAgent } from '../../../base/client/agent-registration.ts';
import { engineUser } from '../../../base/engines/installation/installation.ts';
import { engineKinds } from '../../../base/engines/registry.ts';
import { checkTraversable, ensureHome, type Home } from '../../manager/home.ts';
import { engineDirectories, managerUrl, type HomeConfig } from '../../manager/home-config.ts';
import { catalogKey, installationSecret } from '../../manager/secrets.ts';
import { connectManager, homeOf, type CliContext, type GlobalOptions } from '../context.ts';
import { printLine, remark } from '../terminal.ts';
import { FreePorts } from '../free-port.ts';
import { chooseConfig, type ChosenByUser } from '../up/choose-config.ts';
import { lockHome } from '../up/lock-home.ts';
import { ensureBackupPlace, ensureMachine, ensureQuickstart, findQuickstart } from '../up/quickstart.ts';
import { ensureServer } from '../up/servers.ts';
import { setUpMachine } from '../up/set-up-machine.ts';
import { stopOutdated } from '../up/stop-outdated.ts';
import { summary } from '../up/summary.ts';
import { waitUntilServing } from '../up/wait-until-serving.ts';
import { hostWithoutPort, positiveNumber } from '../option-values.ts';
import { duringElection } from '../during-election.ts';

interface UpOptions extends GlobalOptions, ChosenByUser {
  readonly cluster: boolean;
  /** Whether new nodes may be placed on this machine from now on; default: yes. */
  readonly registers?: boolean;
  /** Whether it ends only when the clusters work; default: yes. */
  readonly waits?: boolean;
}

/**
 * `kluster up`: creates and starts everything up to a cluster on this machine. A repeated call completes what
 * is missing.
 */
export function addUpCommand(program: Command, context: CliContext): void {
  program
    .command('up')
    .description('Start Kluster on this machine, and create a first cluster')
    .option('--hostaddr <address>', 'address of this machine (default 127.0.0.1)', hostWithoutPort)
    .option('--bind <address>', 'address on which the API listens (default: hostaddr)', hostWithoutPort)
    .option('--port <number>', 'port of the API (default 35001, or the next free one)', positiveNumber)
    .option(
      '--agent-port <number>',
      'port of the agent (default 35002, or the next free one)',
      positiveNumber,
    )
    .option('--no-cluster', 'create no cluster')
    .action(async (_options: unknown, command: Command) => {
      await up(context, command.optsWithGlobals<UpOptions>());
    });
}

export async function up(context: CliContext, options: UpOptions): Promise<void> {
  const home = homeOf(context, options);
  await ensureHome(home);
  await setUpMachine(context, home);
  const lock = await lockHome(home, context.interrupted);
  try {
    await complete(context, home, options);
  } finally {
    await lock.release();
  }
}

async function complete(context: CliContext, home: Home, options: UpOptions): Promise<void> {
  const ports = new FreePorts();
  try {
    await completeHome(context, { home, options, ports });
  } finally {
    await ports.release();
  }
}

interface Completion {
  readonly home: Home;
  readonly options: UpOptions;
  /** Kept until the end, because the port ranges stay unused until the cluster has been created. */
  readonly ports: FreePorts;
}

export async function completeHome(context: CliContext, { home, options, ports }: Completion): Promise<void> {
  const { terminal } = context;
  await stopOutdated(context, home);
  const config = await chooseConfig(home, options, { ports, say: (text) => remark(terminal, text) });
  await checkMachine(home, config);
  // The agent starts first, and would take a home without them for one without a manager.
  await catalogKey(home);
  await installationSecret(home);
  const startedAgent = await ensureServer(context, { home, config, role: 'agent' });
  if (startedAgent) remark(terminal, 'agent started');
  const startedManager = await ensureServer(context, { home, config, role: 'manager' });
  if (startedManager) remark(terminal, 'manager started');

  const api = await connectManager(context, { home: home.directory, url: managerUrl(config) });
  const installation = { context, api, home, config };
  // Managers are healthy as soon as one leads, but it may still have to repair the metadata cluster.
  await duringElection(context.interrupted, () => api.machines());
  const before = options.cluster ? await findQuickstart(api) : undefined;
  if (options.registers !== false) await duringElection(context.interrupted, () => register(installation));
  const cluster = options.cluster ? await ensureQuickstart(installation) : undefined;
  if (options.cluster) await ensureBackupPlace(installation);
  if (options.waits !== false) await waitUntilServing(installation);
  const changed = startedAgent || startedManager || (options.cluster && before === undefined);
  printLine(terminal, changed ? 'Kluster is up.' : 'Kluster was already up. Nothing was changed.');
  printLine(terminal, await summary({ context, home, config }, cluster));
}

async function register(installation: Parameters<typeof ensureMachine>[0]): Promise<void> {
  const { context, home, config } = installation;
  // The agent registers itself a moment later, but registering the machine needs it now.
  await registerAgent(
    {
      manager: managerUrl(config, 'http'),
      key: (await readKeys(home.secretFile, config.hostaddr)).keys.own,
      agent: { hostaddr: config.hostaddr, port: config.agentPort },
    },
    context.interrupted,
  );
  await ensureMachine(installation);
}

/** Finds problems early that would otherwise make a job fail. */
async function checkMachine(home: Home, config: HomeConfig): Promise<void> {
  const directories = engineDirectories(config);
  for (const kind of engineKinds) {
    const directory = directories[kind.name];
    if (kind.isOptional !== true)
      await kind.open(directory === undefined ? {} : { directory }).installed.find();
    await checkTraversable(home.dataDirectory, await engineUser(kind.systemUser));
  }
}
