import { existsSync } from 'node:fs';
import type { Command } from 'commander';
import { readKeys } from '../../../agent/trust/read-keys.ts';
import { registerAgent, type AgentRegistration } from '../../../base/client/agent-registration.ts';
import type { MachineKeys } from '../../../base/core/trust/machine-keys.ts';
import { errorText, KlusterError, toKlusterError } from '../../../base/core/errors/kluster-error.ts';
import { doubledDelayMs, pause } from '../../../base/core/timing.ts';
import { ensureHome, type Home } from '../../manager/home.ts';
import { defaultPorts, engineDirectories, readHomeConfig } from '../../manager/home-config.ts';
import { recordListening, recordThisProcess } from '../../manager/process-file.ts';
import { isManagersHome, storeMachineKeys } from '../../manager/secrets.ts';
import {
  homeOf,
  managerUrls,
  type AgentOptions,
  typedUrls,
  type CliContext,
  type GlobalOptions,
  type RunningAgent,
} from '../context.ts';
import { boundingOwnLog, serveUntilSignal, type RunningServer } from '../serve.ts';
import { remark, type Terminal } from '../terminal.ts';
import { hostWithoutPort, positiveNumber } from '../option-values.ts';

interface AgentCommandOptions extends GlobalOptions {
  readonly hostaddr?: string;
  readonly port?: number;
  readonly manager?: string;
}

/** `kluster agent`: runs the agent in the foreground, for service supervisors such as systemd. */
export function addAgentCommand(program: Command, context: CliContext): void {
  program
    .command('agent')
    .description('Run the agent of this machine in the foreground')
    .option(
      '--hostaddr <address>',
      'address of this machine for the manager (default: from config.json)',
      hostWithoutPort,
    )
    .option('--port <number>', 'port of the agent (default: from config.json, or 35002)', positiveNumber)
    .option(
      '--manager <url>',
      'addresses of managers, separated by commas (default: those of the installation)',
    )
    .action(async (_options: unknown, command: Command) => {
      await runAgent(context, command.optsWithGlobals<AgentCommandOptions>());
    });
}

async function runAgent(context: CliContext, options: AgentCommandOptions): Promise<void> {
  const home = homeOf(context, options);
  await ensureHome(home);
  const config = await readHomeConfig(home);
  requireKeys(home);
  const { keys, installationSecret } = await readKeys(home.secretFile, options.hostaddr ?? config?.hostaddr);
  const { hostaddr } = keys;
  const port = options.port ?? config?.agentPort ?? defaultPorts.agent;
  // Read for every attempt, because a manager can get another port at its restart.
  const managers = async (): Promise<readonly string[]> => {
    if (options.manager !== undefined) return typedUrls(options.manager, 'http');
    const current = await readHomeConfig(home);
    return current === undefined ? keys.urls : managerUrls(home, current, 'http');
  };
  const release = await recordThisProcess(home.agentPidFile, 'agent');
  try {
    const serve = async (): Promise<RunningServer> => {
      const agentOptions: AgentOptions = {
        hostaddr,
        port,
        stateDirectory: home.agentDirectory,
        secretFile: home.secretFile,
        home,
        engineDirectories: config === undefined ? {} : engineDirectories(config),
        onManager: () => {
          if (installationSecret !== undefined) void giveUpSecret(context.terminal, home, keys);
        },
      };
      const server = await context.startAgent(agentOptions);
      await recordListening(home.agentPidFile, port);
      const stopped = new AbortController();
      const registered = keepRegistered(
        { managers, agent: { hostaddr, port }, server },
        { terminal: context.terminal, signal: stopped.signal },
      );
      return {
        close: async () => {
          stopped.abort();
          await registered;
          await server.close();
        },
      };
    };
    await boundingOwnLog(context.terminal, home.agentLog, () => serveUntilSignal(serve));
  } finally {
    await release();
  }
}

/**
 * Earlier versions had the installation's secret on every machine, but only managers need it. The next start tries
 * again if this fails.
 */
async function giveUpSecret(terminal: Terminal, home: Home, keys: MachineKeys): Promise<void> {
  if (isManagersHome(home)) return;
  try {
    await storeMachineKeys(home, keys);
    remark(terminal, 'the secret of the installation was replaced by the keys of this machine');
  } catch (error) {
    remark(terminal, `the secret of the installation is still in ${home.secretFile}: ${errorText(error)}`);
  }
}

function requireKeys({ secretFile }: Home): void {
  if (existsSync(secretFile)) return;
  throw new KlusterError(
    'configuration',
    `${secretFile} is missing. If this machine runs a manager, start it first; otherwise bring the machine into an installation with \`kluster machine join\``,
  );
}

const retries = { firstDelayMs: 200, maximumDelayMs: 2000 };
/**
 * In ms; interval of the registration. A manager that has lost its metadata then learns about the agent
 * again.
 */
const repeatMs = 60_000;

interface Registration extends Pick<AgentRegistration, 'agent'> {
  /** Any of the managers accepts the registration. Empty if the home knows none. */
  readonly managers: () => Promise<readonly string[]>;
  readonly server: Pick<RunningAgent, 'key' | 'learnReaders'>;
}

/** Registers the agent repeatedly, because managers can be added, moved and removed. */
async function keepRegistered(
  { managers, server, agent }: Registration,
  run: { readonly terminal: Terminal; readonly signal: AbortSignal },
): Promise<void> {
  const { terminal, signal } = run;
  let failures = 0;
  let told = '';
  let attempt = 0;
  while (!signal.aborted) {
    try {
      const urls = await managers();
      const url = urls[attempt % Math.max(1, urls.length)];
      if (url !== undefined) {
        const readers = await registerAgent({ manager: url, key: server.key, agent }, signal);
        if (readers !== null) await server.learnReaders(readers);
        if (told !== url) remark(terminal, `registered with ${url}`);
        told = url;
      }
      failures = 0;
    } catch (error) {
      if (signal.aborted) return;
      const { kind } = toKlusterError(error);
      if (told !== kind) remark(terminal, `not registered yet: ${errorText(error)}`);
      told = kind;
      attempt += 1;
      failures += 1;
    }
    await pause(failures === 0 ? repeatMs : doubledDelayMs(retries, failures), signal);
  }
}
