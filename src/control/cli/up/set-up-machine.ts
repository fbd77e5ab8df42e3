import { pinnedInstances } from '../../../agent/instances/pinned-instances.ts';
import type { Home } from '../../manager/home.ts';
import { readHomeConfig } from '../../manager/home-config.ts';
import { installParts } from '../../setup/install-parts.ts';
import { partsOfGroup, partsOfMachine, type Part } from '../../setup/parts.ts';
import type { CliContext } from '../context.ts';
import { CommandExit, exitCodes } from '../exit.ts';
import { remark } from '../terminal.ts';

/** Installs what this machine lacks to run clusters. It says nothing when there is nothing to do. */
export async function setUpMachine(context: CliContext, home: Home): Promise<void> {
  const hasServers = async (): Promise<boolean> =>
    (await Promise.all([home.metadataDirectory, home.agentDirectory].map(pinnedInstances))).flat().length > 0;
  await complete(context, await partsOfMachine((await readHomeConfig(home)) ?? {}, hasServers));
}

/** Installs what a manager needs that is one of several. */
export async function setUpForGroup(context: CliContext): Promise<void> {
  await complete(context, partsOfGroup);
}

async function complete(context: CliContext, parts: readonly Part[]): Promise<void> {
  const isComplete = await installParts(parts, { onlyMissing: true });
  context.interrupted.throwIfAborted();
  if (isComplete) return;
  remark(context.terminal, 'Nothing was started, because this machine lacks what is named above.');
  throw new CommandExit(exitCodes.failed);
}
