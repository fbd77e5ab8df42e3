import { bytesOf, type Backlog } from './backlog.ts';
import { closed, isEmpty, type Cut } from './cut.ts';
import { commitsOf, type Item, type Spooled } from './items.ts';

/** In µs, by the follower's clock. */
export interface RoundBounds {
  readonly metadata: Backlog;
  /** All logs, with the metadata log. */
  readonly logs: readonly Backlog[];
  /** The logs for which the others wait. */
  readonly awaited: readonly Backlog[];
  readonly latest: number;
  /** How wrong the order of two times of different logs can be. */
  readonly margin: number;
  /** Whether nothing will arrive any more. */
  readonly isFinal: boolean;
}

export interface Round {
  /** The standby shows this time afterwards. */
  readonly until: number;
  readonly cut: Cut;
}

/** In bytes for each log. Rounds take about a second, so that readers see progress, and orders take effect. */
const roundBytes = 8 * 1024 * 1024;
/** What an item, and a DDL statement, count in addition to their bytes. */
const itemBytes = 1024;
const statementBytes = 512 * 1024;
/** In µs. In a long backlog, a prepare is looked for at least this far behind the time of its commit. */
const searched = 10_000_000;
/** In µs; how far a round stays back at most, to keep away from DDL. */
const longestWait = 500_000;

const weightOf = (item: Spooled): number =>
  itemBytes + bytesOf(item) + (item.kind === 'transaction' && item.defines ? statementBytes : 0);

/** The next consistent cut. It is empty if the logs have nothing that can be applied yet. */
export function chooseRound(bounds: RoundBounds): Round {
  const { logs, awaited, latest, margin } = bounds;
  const complete = Math.min(latest, ...awaited.map(({ completeUntil }) => completeUntil - margin));
  for (let size = roundBytes; ; size *= 2) {
    const ends = logs.map((log) => endOf(log, { complete, size }, bounds));
    const time = awayFromDefinitions(Math.min(complete, ...ends.map(({ at }) => at)), bounds);
    const cut = closed(new Map(logs.map((log) => [log, log.countUntil(time)])));
    if (isEmpty(cut) && ends.some(({ isSized }) => isSized)) continue;
    const left = awaited.map((log) => (log.items[cut.get(log) ?? 0]?.at ?? Infinity) - 1);
    return { until: Math.min(time, ...left), cut };
  }
}

/** Up to which time a log lets the round go. */
function endOf(
  log: Backlog,
  { complete, size }: { readonly complete: number; readonly size: number },
  { awaited, isFinal }: RoundBounds,
): { readonly at: number; readonly isSized: boolean } {
  // MySQL does not log a branch without changes, so only a log that is complete can show that it has no part.
  const hasAllParts = (item: Item): boolean =>
    awaited.every(
      (other) =>
        other === log ||
        other.askedAt >= item.knownAt ||
        ((isFinal || other.isFull) && other.completeUntil >= item.at + searched),
    );
  let weight = 0;
  for (const item of log.items) {
    if (item.at > complete) break;
    if (commitsOf(item).length > 0 && !hasAllParts(item)) return { at: item.at - 1, isSized: false };
    weight += weightOf(item);
    if (weight >= size) return { at: item.at, isSized: true };
  }
  return { at: Infinity, isSized: false };
}

/**
 * The steps of DDL go back and forth between the metadata and the shards within milliseconds, and no name ties them together.
 * A cut that keeps its distance from them is right although the clocks differ. If DDL never pauses, it takes the widest gap.
 */
function awayFromDefinitions(latest: number, { metadata, margin }: RoundBounds): number {
  const times = metadata.items
    .slice(0, metadata.countUntil(latest + margin))
    .filter((item) => item.kind === 'metadata' && item.isOrdered)
    .map(({ at }) => at);
  let time = latest;
  let widest = { width: -1, middle: latest };
  let later: number | undefined;
  for (const at of times.toReversed()) {
    if (at <= time - margin) break;
    if (later !== undefined && later <= latest && later - at > widest.width)
      widest = { width: later - at, middle: (at + later) / 2 };
    if (latest - at > longestWait) return widest.middle;
    time = Math.min(time, at - margin);
    later = at;
  }
  return time;
}
