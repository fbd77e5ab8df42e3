import type { CandidateMachine } from './room.ts';

/** A machine during the placement. */
export interface Slot<Machine extends CandidateMachine> {
  readonly machine: Machine;
  /** Number of nodes that still fit. */
  free: number;
  /** Number of nodes, including newly placed ones. */
  nodes: number;
  freeMemoryMb: number;
}

/** The nodes of one group during the placement. */
class Group<Machine extends CandidateMachine> {
  readonly members: Slot<Machine>[] = [];
  private readonly perMachine = new Map<Slot<Machine>, number>();
  private readonly perRack = new Map<string, number>();

  onMachine(slot: Slot<Machine>): number {
    return this.perMachine.get(slot) ?? 0;
  }

  onRackOf(slot: Slot<Machine>): number {
    return this.perRack.get(slot.machine.rackId) ?? 0;
  }

  take(slot: Slot<Machine>, memoryMb: number): void {
    slot.free -= 1;
    slot.nodes += 1;
    slot.freeMemoryMb -= memoryMb;
    this.members.push(slot);
    this.perMachine.set(slot, this.onMachine(slot) + 1);
    this.perRack.set(slot.machine.rackId, this.onRackOf(slot) + 1);
  }
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

/** Splits `total` into `count` parts that differ by at most one. */
function evenShares(total: number, count: number): readonly number[] {
  const base = Math.floor(total / count);
  return Array.from({ length: count }, (_, index) => (index < total % count ? base + 1 : base));
}

/**
 * The machine with the least load first. `hostaddr` decides between equal machines, so the result is always
 * the same.
 */
function byLoad<Machine extends CandidateMachine>(left: Slot<Machine>, right: Slot<Machine>): number {
  return (
    left.nodes - right.nodes ||
    right.freeMemoryMb - left.freeMemoryMb ||
    right.machine.cpuCores - left.machine.cpuCores ||
    (left.machine.hostaddr < right.machine.hostaddr ? -1 : 1)
  );
}

type Order<Machine extends CandidateMachine> = (left: Slot<Machine>, right: Slot<Machine>) => number;

/** The best item; later orders decide only between items that are equal in the earlier ones. */
function best<Machine extends CandidateMachine>(
  candidates: readonly Slot<Machine>[],
  orders: readonly Order<Machine>[],
): Slot<Machine> | undefined {
  const isBefore = (left: Slot<Machine>, right: Slot<Machine>): boolean => {
    for (const order of orders) {
      const difference = order(left, right);
      if (difference !== 0) return difference < 0;
    }
    return false;
  };
  let found = candidates[0];
  for (const candidate of candidates) {
    if (found !== undefined && isBefore(candidate, found)) found = candidate;
  }
  return found;
}

interface Turn {
  /** Number of nodes of this group that get a separate machine. */
  readonly own: number;
  /** The same for all later groups, and the number of these groups. */
  readonly laterOwn: number;
  readonly laterGroups: number;
  readonly memoryMb: number;
}

/**
 * Gives the nodes of a group different machines. A machine with no more free slots than later groups is
 * scarce: each slot used on it is missing for a later group. `spare` is the number of such slots that can be
 * used without forcing a later group to share machines.
 */
function placeOwn<Machine extends CandidateMachine>(
  slots: readonly Slot<Machine>[],
  group: Group<Machine>,
  turn: Turn,
): void {
  const isScarce = (slot: Slot<Machine>): boolean => slot.free <= turn.laterGroups;
  let spare = sum(slots.map((slot) => Math.min(slot.free, turn.laterGroups))) - turn.laterOwn;
  for (let left = turn.own; left > 0; left -= 1) {
    const tight = spare < left;
    const usable = slots.filter(
      (slot) => slot.free > 0 && group.onMachine(slot) === 0 && (spare > 0 || !isScarce(slot)),
    );
    const chosen = best(usable, [
      (one, other) => group.onRackOf(one) - group.onRackOf(other),
      (one, other) => (tight ? Number(isScarce(one)) - Number(isScarce(other)) : 0),
      byLoad,
    ]);
    if (chosen === undefined) throw new Error('placement lost count of the slots it may take');
    if (isScarce(chosen)) spare -= 1;
    group.take(chosen, turn.memoryMb);
  }
}

/** Places the remaining nodes of a group on machines with the fewest nodes of this group. */
function placeTogether<Machine extends CandidateMachine>(
  slots: readonly Slot<Machine>[],
  group: Group<Machine>,
  size: number,
  memoryMb: number,
): void {
  while (group.members.length < size) {
    const chosen = best(
      slots.filter((slot) => slot.free > 0),
      [
        (one, other) => group.onMachine(one) - group.onMachine(other),
        (one, other) => group.onRackOf(one) - group.onRackOf(other),
        byLoad,
      ],
    );
    if (chosen === undefined) throw new Error('placement lost count of the free slots');
    group.take(chosen, memoryMb);
  }
}

/**
 * Spreads groups of equal nodes over the machines, which must have enough free slots for all of them.
 *
 * Nodes of a group get separate machines, and racks are used evenly; after that the load decides. A machine
 * can take at most `min(free, groups)` nodes without having two of the same group. All groups can have
 * separate machines exactly if the sum of these numbers reaches the number of nodes (Gale–Ryser theorem).
 * Each step keeps this sum large enough for the following steps, so nodes of a group share a machine only if
 * this is unavoidable.
 */
export function spreadGroups<Machine extends CandidateMachine>(
  slots: readonly Slot<Machine>[],
  shape: { readonly groups: number; readonly size: number; readonly memoryMb: number },
): readonly (readonly Slot<Machine>[])[] {
  const { groups: count, size, memoryMb } = shape;
  const distinct = sum(slots.map((slot) => Math.min(slot.free, count)));
  const own = evenShares(Math.min(distinct, count * size), count);
  const groups = own.map(() => new Group<Machine>());
  for (const [index, group] of groups.entries()) {
    placeOwn(slots, group, {
      own: own[index] ?? 0,
      laterOwn: sum(own.slice(index + 1)),
      laterGroups: count - index - 1,
      memoryMb,
    });
  }
  for (const group of groups) placeTogether(slots, group, size, memoryMb);
  return groups.map((group) => group.members);
}
