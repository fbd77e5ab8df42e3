import type { Command } from 'commander';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress } from '../../../base/core/model.ts';
import { readGroupState, writeGroupState } from '../../manager/group-file.ts';
import type { Home } from '../../manager/home.ts';
import { readHomeConfig } from '../../manager/home-config.ts';
import { printLine } from '../terminal.ts';
import { ensureServer, stopServer } from '../up/servers.ts';
import { homeOf, managerUrls, type CliContext, type GlobalOptions } from '../context.ts';
import { boundingOwnLog, serveUntilSignal } from '../serve.ts';

/** `kluster manager`: runs the manager in the foreground, for service supervisors such as systemd. */
export function addManagerCommand(program: Command, context: CliContext): void {
  const manager = program
    .command('manager')
    .description('Run the manager of this installation in the foreground')
    .action(async (_options: unknown, command: Command) => {
      const home = homeOf(context, command.optsWithGlobals<GlobalOptions>());
      await boundingOwnLog(context.terminal, home.managerLog, () =>
        serveUntilSignal(() => context.startManager({ home: home.directory })),
      );
    });
  manager
    .command('recover')
    .description('Continue with only the manager of this home, after most managers were lost for ever')
    .option('--yes', 'confirm that the other managers are lost for ever')
    .action(async (_options: unknown, command: Command) => {
      const options = command.optsWithGlobals<GlobalOptions & { readonly yes?: boolean }>();
      await recover(context, homeOf(context, options), options.yes === true);
    });
}

/** In ms; a lost machine does not answer at all, and a manager may hang. */
const healthDeadlineMs = 5000;

async function recover(context: CliContext, home: Home, isSure: boolean): Promise<void> {
  const [state, config] = [await readGroupState(home), await readHomeConfig(home)];
  if (state === undefined || state.phase === 'waiting' || config === undefined)
    throw new KlusterError('peer_refused', `the manager of ${home.directory} is not one of several`);
  const others = state.managers.map(({ hostaddr, port }) => colonAddress({ hostaddr, port })).join(', ');
  if (!isSure) {
    throw new KlusterError(
      'usage',
      `this manager would continue without ${others}, and may lack their last changes. ` +
        'If the others are only down, start them instead. If they are lost for ever, run this again with --yes',
    );
  }
  const urls = await managerUrls(home, config, 'http');
  const led = await Promise.all(urls.map(hasLeader));
  const withLeader = urls.find((_, index) => led[index]);
  if (withLeader !== undefined)
    throw new KlusterError(
      'peer_refused',
      `the manager at ${withLeader} has a leader: there is nothing to recover`,
    );
  await stopServer(context, home, 'manager');
  await writeGroupState(home, { ...state, phase: 'surviving' });
  await ensureServer(context, { home, config, role: 'manager' });
  printLine(
    context.terminal,
    `This manager leads alone. Invite other machines again, and never start ${others} again.`,
  );
}

/** Whether this manager leads, or knows the leader. */
async function hasLeader(url: string): Promise<boolean> {
  try {
    const { ok } = await fetch(`${url}/healthz`, { signal: AbortSignal.timeout(healthDeadlineMs) });
    return ok;
  } catch {
    return false;
  }
}
