import type { PathSpace } from '../../../base/core/agent-protocol.ts';
import type { DirectoryUse, MachineSpace } from '../../catalog/nodes/machines.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { byDisk } from '../../../base/core/placement/disks.ts';
import type { MachineType } from '../../../base/core/model.ts';
import { installedVersions } from '../../../base/core/versions/installed-versions.ts';
import type { AgentClient } from '../../../base/client/agent.ts';
import { engineKinds } from '../../../base/engines/registry.ts';
import { engineOfMachine } from '../../../base/engines/server-settings.ts';

/** Checks and measurements of a machine through its agent. */

/**
 * Checks a machine before its registration. An agent that does not answer has its own code, 70158.
 * @returns the installed versions of the engine
 */
export async function requireEngine(
  agent: AgentClient,
  machineType: MachineType,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const { engines } = await agent.about({ signal }).catch((error: unknown) => {
    const silent = error instanceof KlusterError && error.kind === 'agent_unreachable';
    throw silent ? new KlusterError('agent_no_answer', error.message, { cause: error.cause }) : error;
  });
  const engine = engineOfMachine[machineType];
  if (engines[engine] !== undefined) return installedVersions(engines, engine);
  const title = engineKinds.find(({ name }) => name === engine)?.title ?? engine;
  throw new KlusterError(
    'engine_missing',
    `The machine of the agent at ${agent.address} has no ${title}, which a ${machineType} machine needs`,
  );
}

/** The directory lists of a machine. */
export interface MachineDirectories {
  readonly datadir: readonly string[];
  readonly logdir: readonly string[];
  readonly walLogDir: readonly string[];
  readonly compDatadir: readonly string[];
}

/** Sums the use of the disks of one list; `spaces` has every path. */
function useOf(paths: readonly string[], spaces: readonly PathSpace[]): DirectoryUse {
  const found = byDisk(spaces.filter((space) => paths.includes(space.path))).map(([first]) => first);
  return {
    usedMb: found.reduce((total, space) => total + space.usedMb, 0),
    availableMb: found.reduce((total, space) => total + space.availableMb, 0),
  };
}

/** Creates the directories and measures their disk space. */
export async function measureSpace(
  agent: AgentClient,
  directories: MachineDirectories,
  signal: AbortSignal,
): Promise<MachineSpace> {
  const { datadir, logdir, walLogDir, compDatadir } = directories;
  const paths = [...new Set([...datadir, ...logdir, ...walLogDir, ...compDatadir])];
  const spaces = paths.length === 0 ? [] : await agent.pathSpaces(paths, { signal });
  return {
    datadir: useOf(datadir, spaces),
    logdir: useOf(logdir, spaces),
    walLogDir: useOf(walLogDir, spaces),
    compDatadir: useOf(compDatadir, spaces),
  };
}

/** Memory and cores as given; a value of 0 is replaced by the agent's report. */
export async function measureCapacity(
  agent: AgentClient,
  given: { readonly totalMemoryMb: number; readonly totalCpuCores: number },
  signal: AbortSignal,
): Promise<{ readonly totalMemoryMb: number; readonly totalCpuCores: number }> {
  if (given.totalMemoryMb > 0 && given.totalCpuCores > 0) return given;
  const stats = await agent.stats({ signal });
  return {
    totalMemoryMb: given.totalMemoryMb > 0 ? given.totalMemoryMb : Math.floor(stats.totalMemoryMb),
    totalCpuCores: given.totalCpuCores > 0 ? given.totalCpuCores : stats.cpuCores,
  };
}
