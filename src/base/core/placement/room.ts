import type { MachineState } from '../model.ts';

/** A machine for new nodes, with its capacity and present use. */
export interface CandidateMachine {
  readonly hostaddr: string;
  /** Machines in the same rack can fail together. */
  readonly rackId: string;
  /** Machines in another state than `running` get no nodes. */
  readonly state: MachineState;
  readonly totalMemoryMb: number;
  /** Memory reserved for all nodes on this host. */
  readonly reservedMemoryMb: number;
  readonly cpuCores: number;
  /** Free space in the directories for new nodes; undefined if it is unknown. */
  readonly availableDiskMb: number | undefined;
  /** Number of all nodes on this host. */
  readonly nodes: number;
  /** Number of primaries among them. */
  readonly primaries: number;
  /** Number of nodes for which there are free ports. */
  readonly freePortSlots: number;
}

/** Resources of one new node, in addition to its ports. */
export interface NodeDemand {
  readonly memoryMb: number;
  readonly diskMb: number;
}

/** The number of further nodes that fit on a machine, with the reason for the limit. */
export interface Room {
  readonly slots: number;
  /** The machine with all its limits, for messages. */
  readonly explanation: string;
}

function fitting(available: number, demand: number): number {
  if (demand <= 0) return Number.MAX_SAFE_INTEGER;
  return Math.max(0, Math.floor(available / demand));
}

export function roomOf(machine: CandidateMachine, demand: NodeDemand): Room {
  if (machine.state !== 'running') {
    return { slots: 0, explanation: `${machine.hostaddr} is ${machine.state}, not running` };
  }
  const freeMemoryMb = machine.totalMemoryMb - machine.reservedMemoryMb;
  const byMemory = fitting(freeMemoryMb, demand.memoryMb);
  const byDisk = fitting(machine.availableDiskMb ?? Number.MAX_SAFE_INTEGER, demand.diskMb);
  const slots = Math.min(byMemory, byDisk, machine.freePortSlots);
  const limits: string[] = [];
  if (byMemory === slots) {
    limits.push(
      `${String(Math.max(0, freeMemoryMb))} of ${String(machine.totalMemoryMb)} MiB memory free, a node needs ${String(demand.memoryMb)}`,
    );
  }
  if (byDisk === slots) {
    limits.push(
      `${String(machine.availableDiskMb)} MiB disk available, a node needs ${String(demand.diskMb)}`,
    );
  }
  if (machine.freePortSlots === slots) {
    limits.push(`the port range has ports for ${String(slots)} more`);
  }
  return {
    slots,
    explanation: `${machine.hostaddr} has room for ${String(slots)}: ${limits.join('; ')}`,
  };
}
