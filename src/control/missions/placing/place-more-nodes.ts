import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { place, type NodeDemand } from '../../../base/core/placement.ts';
import { fittingMachines } from '../../../base/core/placement/versions.ts';
import { candidateMachines, type Candidate } from './candidates.ts';
import type { StepContext } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { storagePlaceOn, type StoragePlace } from './places.ts';
import { withOneArchitecture } from '../../../base/core/placement/architecture.ts';

/** A shard that gets more nodes. */
export interface GrowingShard {
  readonly name: string;
  /** Machines that already have a node of the shard. */
  readonly hosts: readonly string[];
  /** Of MySQL on its primary. */
  readonly version: string;
  /** Of its processors, if it is known. */
  readonly architecture: string | undefined;
  /** Of each new node, with its copy of the data. */
  readonly demand: NodeDemand;
}

export interface MoreNodes {
  readonly shards: readonly GrowingShard[];
  /** New nodes per shard. */
  readonly nodes: number;
  readonly addresses: readonly string[] | undefined;
}

/**
 * Chooses the machines of the new nodes for each shard. It prefers machines without a node of the shard, and
 * takes the nodes of earlier shards into account.
 * @throws KlusterError not_enough_storage_machines, version_mismatch, clone_refused
 */
export async function placeMoreNodes(
  context: StepContext<Services>,
  { shards, nodes, addresses }: MoreNodes,
): Promise<readonly (readonly StoragePlace[])[]> {
  const found = await candidateMachines(context.services, 'storage', addresses, context.signal);
  for (const reason of found.leftOut) await context.note(`a machine is not used: ${reason}`);
  let machines: readonly Candidate[] = found.candidates;
  const placed: StoragePlace[][] = [];
  for (const { name, hosts, version, architecture, demand } of shards) {
    const attempt = (candidates: readonly Candidate[]) =>
      place<Candidate>({ storage: { machines: candidates, groups: 1, nodesPerGroup: nodes, demand } });
    const others = (all: readonly Candidate[]) => all.filter(({ hostaddr }) => !hosts.includes(hostaddr));
    const spread = (some: readonly Candidate[]): number => {
      const best = [attempt(others(some)), attempt(some)].find((one) => one.placed);
      return best === undefined
        ? 0
        : new Set([...hosts, ...best.groups.flat().map(({ hostaddr }) => hostaddr)]).size;
    };
    const alike = withOneArchitecture(machines, architecture, spread);
    const fitting = fittingMachines(alike.machines, { like: version }, spread);
    for (const reason of [...alike.leftOut, ...fitting.leftOut])
      await context.note(`a machine is not used for ${name}: ${reason}`);
    const apart = attempt(others(fitting.machines));
    const chosen = apart.placed ? apart : attempt(fitting.machines);
    if (!chosen.placed) {
      throw new KlusterError(
        'not_enough_storage_machines',
        `${name}: ${[...chosen.reasons, ...found.leftOut].join('; ')}`,
      );
    }
    const group = chosen.groups.flat();
    if (!apart.placed) {
      await context.note(
        `some nodes of ${name} share a machine (${group.map(({ hostaddr }) => hostaddr).join(', ')}): if it fails, they fail together`,
      );
    }
    for (const warning of apart.placed ? chosen.warnings : []) await context.note(warning);
    placed.push(group.map(storagePlaceOn));
    for (const { hostaddr } of group) machines = machines.map((one) => taken(one, hostaddr, demand));
  }
  return placed;
}

/** The machine with one more node, if it is at this address. */
export function taken(machine: Candidate, hostaddr: string, { memoryMb, diskMb }: NodeDemand): Candidate {
  if (machine.hostaddr !== hostaddr) return machine;
  const { reservedMemoryMb, nodes, freePortSlots, availableDiskMb } = machine;
  return {
    ...machine,
    reservedMemoryMb: reservedMemoryMb + memoryMb,
    nodes: nodes + 1,
    freePortSlots: freePortSlots - 1,
    availableDiskMb: availableDiskMb === undefined ? undefined : availableDiskMb - diskMb,
  };
}
