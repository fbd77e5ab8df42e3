import { GtidSet } from '../../../../base/core/gtid-set.ts';
import type { LogInHistory } from './archived-log.ts';
import { withWholeHeads } from './cloned-gtids.ts';
import type { LogPiece } from './log-piece.ts';
import { isRelayServer } from './relay-server.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { restoreTimeText } from '../../../../base/core/backups/restore-time.ts';

export interface ReplayStep {
  readonly log: LogInHistory;
  /** Transactions that this log adds. */
  readonly gtids: GtidSet;
  /** Transactions in this log that the shard has lost since; they are not executed. */
  readonly lost: GtidSet;
}

/** Transactions that are missing in all logs. All times are in µs since 1970. */
export interface LogGap {
  readonly missing: GtidSet;
  /** Time of the latest commit before the gap; 0 if the logs begin with it. */
  readonly after: number;
  /** Start time of the log after the gap. */
  readonly before: number;
}

export interface ReplayPlan {
  readonly steps: readonly ReplayStep[];
  /** Time of the latest restored commit; 0 if there is nothing to execute. */
  readonly reaches: number;
  /** The gap that ends the replay early, if there is one. */
  readonly gap: LogGap | null;
  /**
   * Transactions in the image that the shard lost in a failover. If there are any, the image cannot be used
   * for later times.
   */
  readonly abandoned: GtidSet;
}

export interface ReplayWish {
  /** Transactions in the image. */
  readonly from: GtidSet;
  /** In µs since 1970; null: up to the end of the logs. */
  readonly until: number | null;
  /** The transactions that count, if a running server has named them. Default: `survivingGtids`. */
  readonly surviving?: GtidSet;
}

/**
 * The transactions that the shard has executed, as reported by the server that was archived last. They do not
 * include transactions that only a former primary had in its log. Times cannot be used for this, because
 * clocks of servers differ. While the archive of the last server is behind those of earlier servers, the one
 * with the most transactions counts. What a replica has received comes before the logs of former servers.
 */
export function survivingGtids(logs: readonly LogInHistory[]): GtidSet {
  const last = logs.findLast(({ isCurrent }) => isCurrent) ?? logs.at(-1);
  const received = logs.filter(({ isCurrentRelay }) => isCurrentRelay);
  return [...received, ...logs]
    .map(executedAfter)
    .reduce(
      (furthest, executed) => (executed.contains(furthest) ? executed : furthest),
      last === undefined ? GtidSet.empty : executedAfter(last),
    );
}

/** Everything that the server had executed at the end of the log. */
export const executedAfter = ({ head, gtids }: LogInHistory): GtidSet => head.previous.union(gtids);

/**
 * Plans the replay from an image to a time. All servers of a shard log the same transactions in the same
 * order, but in different files. So the logs are sorted by the transactions that their servers had executed
 * before.
 */
export function planReplay(stored: readonly LogInHistory[], wish: ReplayWish): ReplayPlan {
  const { from, until } = wish;
  const logs = withWholeHeads(stored, from);
  const surviving = wish.surviving ?? survivingGtids(logs);
  const lost = from.subtract(surviving);
  const abandoned = surviving.subtract(from).isEmpty ? GtidSet.empty : lost;
  const steps: ReplayStep[] = [];
  let executed = from;
  let reaches = 0;
  const gapBefore = ({ head, createdAt }: LogInHistory): LogGap | null => {
    const missing = head.previous.intersect(surviving).subtract(executed);
    return missing.isEmpty ? null : { missing, after: reaches, before: createdAt * 1e6 };
  };
  const ordered = inOrder(withoutCopies(logs, surviving, from), surviving);
  for (const log of ordered) {
    const kept = keptOf(log, logs).intersect(surviving);
    const gtids = kept.subtract(executed);
    if (gtids.isEmpty) continue;
    const gap = gapBefore(log);
    if (gap !== null) return { steps, reaches, gap, abandoned };
    steps.push({ log, gtids, lost: log.gtids.subtract(kept) });
    executed = executed.union(gtids);
    // Without pieces that have lost transactions: a former primary committed these, maybe with a clock that was ahead.
    const added = log.pieces.filter(
      (piece) => !piece.gtids.intersect(gtids).isEmpty && kept.contains(piece.gtids),
    );
    reaches = Math.max(reaches, ...added.map(({ committedAt }) => committedAt));
    // A piece of which the image has a part may be late only because of this part.
    const isLate = (piece: LogPiece): boolean =>
      until !== null && piece.committedAt > until && gtids.contains(piece.gtids);
    if (added.some(isLate)) return { steps, reaches, gap: null, abandoned };
  }
  // On an idle shard, only a log without transactions shows that those before it were deleted.
  return { steps, reaches, gap: ordered.map(gapBefore).find((gap) => gap !== null) ?? null, abandoned };
}

/**
 * Groups steps so that the logs of a group have about `bytes` bytes together. So only one group at a time
 * needs disk space.
 */
export function portionsOf(steps: readonly ReplayStep[], bytes: number): readonly (readonly ReplayStep[])[] {
  const portions: ReplayStep[][] = [];
  let room = 0;
  for (const step of steps) {
    const { start, end } = neededRange(step);
    if (end - start > room || portions.length === 0) {
      portions.push([]);
      room = bytes;
    }
    portions.at(-1)?.push(step);
    room -= end - start;
  }
  return portions;
}

/**
 * The range of bytes with the transactions that a step adds, without the header of the log. It contains only
 * complete transactions.
 */
export function neededRange({ log, gtids }: ReplayStep): { readonly start: number; readonly end: number } {
  const { pieces, head } = log;
  const isNeeded = (piece: LogPiece): boolean => !piece.gtids.intersect(gtids).isEmpty;
  let first = pieces.findIndex(isNeeded);
  // A large transaction may have several pieces; only the last one has its GTID.
  while (first > 1 && pieces[first - 1]?.gtids.isEmpty === true) first -= 1;
  const start = pieces[first - 1]?.end ?? head.bytes;
  return { start, end: pieces.findLast(isNeeded)?.end ?? start };
}

/** Without the relay logs whose transactions are all in binary logs or in the image too, because these may be deleted during the replay. */
function withoutCopies(
  logs: readonly LogInHistory[],
  surviving: GtidSet,
  image: GtidSet,
): readonly LogInHistory[] {
  if (!logs.some(({ server }) => isRelayServer(server))) return logs;
  const logged = loggedGtids(logs).union(image);
  return logs.filter(
    ({ server, gtids }) => !isRelayServer(server) || !logged.contains(gtids.intersect(surviving)),
  );
}

/** The transactions in binary logs, not counting relay logs. */
export const loggedGtids = (logs: readonly LogInHistory[]): GtidSet =>
  logs
    .filter(({ server }) => !isRelayServer(server))
    .reduce((sum, log) => sum.union(keptOf(log, logs)), GtidSet.empty);

function inOrder(logs: readonly LogInHistory[], surviving: GtidSet): readonly LogInHistory[] {
  const withPlace = logs.map((log) => ({ log, place: log.head.previous.intersect(surviving).size }));
  return withPlace
    .toSorted((a, b) => a.place - b.place || a.log.createdAt - b.log.createdAt)
    .map(({ log }) => log);
}

/**
 * The transactions of a log that still exist. After a crash, a server may have lost the end of a log; its
 * next log shows this.
 */
function keptOf(log: LogInHistory, logs: readonly LogInHistory[]): GtidSet {
  const next = logs.find(({ server, number }) => server === log.server && number === log.number + 1);
  return next === undefined ? log.gtids : log.gtids.intersect(next.head.previous);
}

/** @throws KlusterError restore_time_unreachable */
export function requireReachable(
  { gap, abandoned }: ReplayPlan,
  until: number,
  { folder }: { readonly folder: string },
): void {
  if (gap !== null && until > gap.after) {
    const after = gap.after === 0 ? 'the image' : restoreTimeText(gap.after);
    throw new KlusterError(
      'restore_time_unreachable',
      `${folder} lacks ${String(gap.missing.size)} transactions between ${after} and ${restoreTimeText(gap.before)}`,
    );
  }
  if (abandoned.isEmpty) return;
  throw new KlusterError(
    'restore_time_unreachable',
    `the image in ${folder} has ${String(abandoned.size)} transactions that were lost in a failover: it cannot be restored to a later time`,
  );
}
