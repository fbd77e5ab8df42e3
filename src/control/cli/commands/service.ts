import { existsSync } from 'node:fs';
import { open, realpath } from 'node:fs/promises';
import type { Command } from 'commander';
import { readKeys } from '../../../agent/trust/read-keys.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { shellWords } from '../../../base/core/shell-words.ts';
import { ensureHome, homeAt, type Home } from '../../manager/home.ts';
import { defaultPorts, readHomeConfig } from '../../manager/home-config.ts';
import { homeOf, type CliContext, type GlobalOptions } from '../context.ts';
import { ownProgram, requireSafe } from '../service/program.ts';
import { hasSystemd, homeOfService, installUnits, isService, removeUnits } from '../service/systemd.ts';
import { serverRoles, unitName, type Service } from '../service/units.ts';
import { printLine } from '../terminal.ts';
import { lockHome } from '../up/lock-home.ts';
import { ensureServer, logFileOf, stopServer, type WantedServer } from '../up/servers.ts';

/** `kluster service`: agent and manager as systemd services, so that they start with the machine. */
export function addServiceCommands(program: Command, context: CliContext): void {
  const service = program.command('service').description('Let systemd start Kluster with the machine');
  service
    .command('install')
    .description('Let systemd start and restart the agent and the manager; databases continue to run')
    .action(async (_options: unknown, command: Command) => {
      await install(context, homeOf(context, command.optsWithGlobals<GlobalOptions>()));
    });
  service
    .command('remove')
    .description('Stop the agent and the manager, and remove their services; databases continue to run')
    .action(async (_options: unknown, command: Command) => {
      await remove(context, homeOf(context, command.optsWithGlobals<GlobalOptions>()));
    });
}

async function install(context: CliContext, named: Home): Promise<void> {
  requireSystemd();
  if (!existsSync(named.secretFile)) {
    throw new KlusterError(
      'configuration',
      `${named.directory} has no installation: run \`kluster up\` or \`kluster machine join\` first`,
    );
  }
  const home = homeAt(await realpath(named.directory));
  await ensureHome(home);
  const lock = await lockHome(home, context.interrupted);
  try {
    const servers = await serversOf(home);
    const command = await ownProgram(context);
    await requireSafe([...command, home.directory]);
    await requireFree(home);
    const services = servers.map(({ role }): Service => ({
      role,
      home: home.directory,
      logFile: logFileOf(home, role),
      command: [...command, role, '--home', home.directory],
      engines: context.environment['KLUSTER_ENGINES'],
    }));
    // systemd would let all users read new logs.
    for (const { logFile } of services) await (await open(logFile, 'a', 0o640)).close();
    await installUnits(services);
    for (const server of servers) {
      // It may have been started without systemd, or with other options.
      await stopServer(context, home, server.role);
      await ensureServer(context, server);
    }
    const names = servers.map(({ role }) => unitName(role)).join(' and ');
    printLine(context.terminal, `systemd now runs ${names}, and starts Kluster with the machine.`);
  } finally {
    await lock.release();
  }
}

async function remove(context: CliContext, home: Home): Promise<void> {
  requireSystemd();
  for (const role of serverRoles.toReversed()) {
    if (await isService(home, role)) await stopServer(context, home, role);
  }
  const isRemoved = await removeUnits(home);
  printLine(
    context.terminal,
    isRemoved
      ? 'The services are removed. Databases continue to run, but nothing repairs them until an agent and a manager run again.'
      : `There are no services for ${home.directory}.`,
  );
}

function requireSystemd(): void {
  if (!hasSystemd()) {
    throw new KlusterError(
      'service_failed',
      'systemd does not run on this machine: let its supervisor run `kluster agent` and `kluster manager`',
    );
  }
  if (process.getuid?.() !== 0) {
    throw new KlusterError('service_failed', 'only root can install and remove services');
  }
}

/** A home with a manager has a configuration file. Other homes have only an agent, and the keys of their machine. */
async function serversOf(home: Home): Promise<readonly WantedServer[]> {
  const config = await readHomeConfig(home);
  if (config !== undefined) return serverRoles.map((role) => ({ home, role, config }));
  const { hostaddr, urls } = (await readKeys(home.secretFile)).keys;
  if (urls.length > 0) return [{ home, role: 'agent', config: { hostaddr, agentPort: defaultPorts.agent } }];
  // Earlier versions had no invitations for machines without a manager.
  throw new KlusterError(
    'configuration',
    `${home.secretFile} does not name a manager: replace it with a new invitation (\`kluster machine join\`)`,
  );
}

/** The names of the units are the same for all homes. */
async function requireFree(home: Home): Promise<void> {
  for (const role of serverRoles) {
    const other = await homeOfService(role);
    if (other === undefined || other === home.directory) continue;
    throw new KlusterError(
      'configuration',
      `${unitName(role)} is for ${other}: remove it first with \`${shellWords(['kluster', '--home', other, 'service', 'remove'])}\``,
    );
  }
}
