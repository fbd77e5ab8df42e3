import type { Backlog } from './backlog.ts';
import { commitsOf, type Item } from './items.ts';

/** How many items of each log belong to it. */
export type Cut = ReadonlyMap<Backlog, number>;

export const isEmpty = (cut: Cut): boolean => [...cut.values()].every((count) => count === 0);

const mapCut = (cut: Cut, count: (log: Backlog, count: number) => number): Cut =>
  new Map([...cut].map(([log, before]) => [log, count(log, before)]));

function firstWithin(log: Backlog, count: number, isWanted: (item: Item) => boolean): number {
  for (const [index, item] of log.items.entries()) {
    if (index >= count) break;
    if (isWanted(item)) return index;
  }
  return count;
}

/**
 * The largest part of a cut in which each committed transaction has all its parts. A part precedes every commit of its
 * transaction, so this takes something away only where clocks differ.
 */
export function closed(upper: Cut): Cut {
  const cut = new Map(upper);
  const isTorn = (name: string): boolean => {
    for (const [log, count] of cut) if (log.hasPartAfter(name, count)) return true;
    return false;
  };
  for (let hasShrunk = true; hasShrunk;) {
    hasShrunk = false;
    for (const [log, count] of cut) {
      const end = firstWithin(log, count, (item) => commitsOf(item).some(isTorn));
      hasShrunk ||= end < count;
      cut.set(log, end);
    }
  }
  return cut;
}

/** The transactions over several logs that a cut commits. */
export const decidedIn = (cut: Cut): ReadonlySet<string> =>
  new Set([...cut].flatMap(([log, count]) => log.items.slice(0, count).flatMap(commitsOf)));

/** One transaction of the standby, or the DDL statement that is the first item of a log. */
export type Step = { readonly cut: Cut } | { readonly defines: Backlog };

/**
 * The next step towards a closed cut that is not empty. MySQL commits DDL by itself, so it is a step of its own.
 * @param isDefined whether the statement of an item has been executed
 */
export function nextStep(goal: Cut, isDefined: (item: Item) => boolean): Step {
  const isStatement = (item: Item): boolean =>
    item.kind === 'transaction' && item.defines && !isDefined(item);
  const isLast = (item: Item): boolean => item.kind === 'metadata' && item.endsRound;
  const stops = mapCut(goal, (log, count) =>
    firstWithin(log, count, (one) => isStatement(one) || isLast(one)),
  );
  const stopping = [...stops]
    .flatMap(([log, index]) => {
      const item = index < (goal.get(log) ?? 0) ? log.items[index] : undefined;
      return item === undefined ? [] : [{ log, index, item }];
    })
    .toSorted((one, other) => one.item.at - other.item.at);
  const limits = mapCut(stops, (log, index) =>
    stopping.some((stop) => stop.log === log && isLast(stop.item)) ? index + 1 : index,
  );
  const time = stopping[0]?.item.at ?? Infinity;
  const inTime = closed(mapCut(limits, (log, count) => Math.min(count, log.countUntil(time))));
  if (!isEmpty(inTime)) return { cut: inTime };
  const ready = stopping.find(({ index, item }) => index === 0 && isStatement(item));
  if (ready !== undefined && ready.item.at === time) return { defines: ready.log };
  // The times contradict the order of prepares and commits.
  const anyTime = closed(limits);
  if (!isEmpty(anyTime)) return { cut: anyTime };
  if (ready === undefined) throw new RangeError('the logs commit transactions in a circle');
  return { defines: ready.log };
}
