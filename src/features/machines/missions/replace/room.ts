import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { MachineType } from '../../../../base/core/model.ts';
import { place, type NodeDemand } from '../../../../base/core/placement.ts';
import { withOneArchitecture } from '../../../../base/core/placement/architecture.ts';
import { fittingMachines } from '../../../../base/core/placement/versions.ts';
import type { Candidate, Candidates } from '../../../../control/missions/placing/candidates.ts';
import { taken } from '../../../../control/missions/placing/place-more-nodes.ts';

export interface Need {
  readonly machineType: MachineType;
  readonly demand: NodeDemand;
  /** The machines of the other servers of its shard, or of the other compute nodes of its cluster. */
  readonly peers: readonly string[];
  /** Of the servers that a storage node copies. */
  readonly version?: string;
  readonly architecture?: string | undefined;
}

/** Chooses the machines of successors, one after the other. */
export class Room {
  #machines: Record<MachineType, readonly Candidate[]>;
  readonly #found: Readonly<Record<MachineType, Candidates>>;
  readonly #racks: ReadonlyMap<string, string>;

  /** @param racks of all machines, by their addresses */
  constructor(found: Readonly<Record<MachineType, Candidates>>, racks: ReadonlyMap<string, string>) {
    this.#found = found;
    this.#racks = racks;
    this.#machines = { storage: found.storage.candidates, computer: found.computer.candidates };
  }

  /**
   * Two storage nodes of a shard never get the same machine: that would look like redundancy, and be none.
   * @throws KlusterError not_enough_storage_machines, not_enough_computer_machines, version_mismatch, clone_refused
   */
  take(need: Need): string {
    const { machineType, demand, peers } = need;
    const all = this.#machines[machineType];
    const attempt = (machines: readonly Candidate[]) =>
      place<Candidate>({ storage: { machines, groups: 1, nodesPerGroup: 1, demand } });
    const fits = (machines: readonly Candidate[]): number => Number(attempt(machines).placed);
    const others = all.filter(({ hostaddr }) => !peers.includes(hostaddr));
    const apart =
      need.version === undefined
        ? others
        : fittingMachines(
            withOneArchitecture(others, need.architecture, fits).machines,
            { like: need.version },
            fits,
          ).machines;
    const racks = new Set(peers.map((hostaddr) => this.#racks.get(hostaddr)));
    const widest = machineType === 'storage' ? apart : all;
    for (const machines of [apart.filter(({ rackId }) => !racks.has(rackId)), apart, widest]) {
      const placement = attempt(machines);
      const chosen = placement.placed ? placement.groups[0]?.[0] : undefined;
      if (chosen === undefined) continue;
      this.#reserve(chosen.hostaddr, need);
      return chosen.hostaddr;
    }
    const refused = attempt(widest);
    const limits = refused.placed || widest.length === 0 ? [] : refused.reasons.slice(1);
    const where =
      machineType === 'storage' ? 'a storage machine without a node of the shard' : 'a computer machine';
    throw new KlusterError(
      machineType === 'storage' ? 'not_enough_storage_machines' : 'not_enough_computer_machines',
      [
        `it needs ${String(demand.memoryMb)} MiB of memory and ${String(demand.diskMb)} MiB of disk on ${where}`,
        ...limits,
        ...this.#found[machineType].leftOut,
      ].join(', '),
    );
  }

  /** The two types of a host share its memory, but not their ports. */
  #reserve(hostaddr: string, { machineType, demand }: Need): void {
    const after = (type: MachineType): readonly Candidate[] =>
      this.#machines[type].map((machine) => {
        const less = taken(machine, hostaddr, demand);
        const { freePortSlots, availableDiskMb } = machine;
        return type === machineType ? less : { ...less, freePortSlots, availableDiskMb };
      });
    this.#machines = { storage: after('storage'), computer: after('computer') };
  }
}
