import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { connectionsForFiles } from '../../../base/core/limits.ts';
import { colonAddress } from '../../../base/core/model.ts';
import type { ServerSizes } from '../../../base/engines/settings.ts';
import type { Context } from '../clusters/orders.ts';
import { candidatesUnasked } from '../placing/candidates.ts';
import { inMebibytes, mebibyte } from './describe.ts';
import type { NodeChange } from './prepared.ts';
import type { SeenStorageNode } from './survey.ts';

/** Each function returns the reasons for which nodes could not run with their new sizes. */

const growth = ({ settings }: NodeChange, ...names: readonly string[]): number =>
  settings.reduce((sum, { name, from, to }) => sum + (names.includes(name) ? to - from : 0), 0);

export function openFilesReasons(
  what: string,
  { values }: ServerSizes,
  connections: number,
): readonly string[] {
  const files = values.get('open_files_limit') ?? 0;
  if (connections <= connectionsForFiles(files)) return [];
  return [
    `${what} would need ${String(connections)} connections, but may open only ${String(files)} files, which is enough for ` +
      `${String(connectionsForFiles(files))}. Raise the limit of open files for Kluster on its machine, and restart the server`,
  ];
}

export function storageReasons(seen: SeenStorageNode, change: NodeChange): readonly string[] {
  const at = colonAddress(change);
  const limit = change.settings.find(({ name, from, to }) => name === 'max_connections' && to > from);
  const redo = growth(change, 'innodb_redo_log_capacity');
  // As much again must stay free, because the server stops on a full disk.
  const lacksDisk = seen.freeDiskMb !== null && 2 * redo > seen.freeDiskMb * mebibyte;
  return [
    ...(limit === undefined ? [] : openFilesReasons(at, seen, limit.to)),
    ...(lacksDisk
      ? [
          `the redo log of ${at} would grow by ${inMebibytes(redo)}, but its disk has ${String(seen.freeDiskMb)} MiB free`,
        ]
      : []),
  ];
}

export interface Demand {
  readonly change: NodeChange;
  /** In MiB; what the node reserves more in the catalog. */
  readonly moreMb: number;
}

export async function machineReasons(
  context: Context,
  demands: readonly Demand[],
): Promise<readonly string[]> {
  const { services, signal } = context;
  const machines = [
    ...(await candidatesUnasked(services, 'storage', undefined)).candidates,
    ...(await candidatesUnasked(services, 'computer', undefined)).candidates,
  ];
  const reasons: string[] = [];
  for (const [hostaddr, own] of Map.groupBy(demands, ({ change }) => change.hostaddr)) {
    const [first] = own;
    const machine = machines.find((candidate) => candidate.hostaddr === hostaddr);
    if (first === undefined || machine === undefined) continue;
    const agent = services.agents.of(first.change);
    // Nodes that shrink may do so after the others have grown, so they do not count.
    const sum = (of: (demand: Demand) => number): number =>
      own.reduce((all, one) => all + Math.max(0, of(one)), 0);
    const reserved = sum(({ moreMb }) => moreMb);
    const free = Math.max(0, machine.totalMemoryMb - machine.reservedMemoryMb);
    const used = sum(({ change }) => growth(change, 'innodb_buffer_pool_size', 'shared_buffers'));
    const { availableMemoryMb: available } = await agent.stats({ signal });
    if (reserved > free) {
      reasons.push(
        `the nodes on ${hostaddr} need ${String(reserved)} MiB more, but only ${String(free)} of its ${String(machine.totalMemoryMb)} MiB are not reserved`,
      );
    } else if (used > available * mebibyte) {
      reasons.push(
        `the nodes on ${hostaddr} need ${inMebibytes(used)} more, but it has ${String(available)} MiB available`,
      );
    }
    const limits = own.flatMap(({ change }) => change.cpu?.after ?? []);
    const cores = Math.max(0, ...limits.map((limit) => (limit.mode === 'quota' ? limit.cores : 0)));
    if (cores > machine.cpuCores)
      reasons.push(
        `${hostaddr} has ${String(machine.cpuCores)} cores, so a node cannot get ${String(cores)}`,
      );
    if (limits.length > 0 && (await agent.about({ signal })).cgroup === 'none')
      reasons.push(
        `the agent of ${hostaddr} cannot limit processor time: it needs root and the cgroup controller cpu`,
      );
  }
  return reasons;
}

const shownReasons = 5;

/** @throws KlusterError resize_refused */
export function refuseIfAny(reasons: readonly string[]): void {
  if (reasons.length === 0) return;
  const more = reasons.length > shownReasons ? [`and ${String(reasons.length - shownReasons)} more`] : [];
  throw new KlusterError('resize_refused', [...reasons.slice(0, shownReasons), ...more].join('; '));
}
