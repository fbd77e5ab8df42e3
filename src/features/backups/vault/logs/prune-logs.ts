import type { GtidSet } from '../../../../base/core/gtid-set.ts';
import { isOfLog, type LogInHistory } from './archived-log.ts';
import { withWholeHeads } from './cloned-gtids.ts';
import type { LogPiece } from './log-piece.ts';
import type { LogStore } from './log-store.ts';
import { isRelayServer } from './relay-server.ts';
import { executedAfter, loggedGtids, survivingGtids } from './replay-plan.ts';

/** In ms; a restore may still read copies that are younger. */
const copiesMs = 24 * 3_600_000;

interface Pruning {
  /** Transactions in the oldest remaining image. */
  readonly held: GtidSet;
  /** The log that is being archived, if any. This log and later ones are kept. */
  readonly current: Pick<LogPiece, 'server' | 'number'> | null;
}

/** Relay logs are copies of transactions that the replica logs itself when it has executed them. */
const isOldCopy = ({ server, committedAt }: LogInHistory): boolean =>
  isRelayServer(server) && committedAt / 1000 < Date.now() - copiesMs;

/** Deletes the logs that are not needed to restore any time after an image. */
export async function pruneLogs(
  store: LogStore,
  { held, current }: Pruning,
  signal: AbortSignal,
): Promise<void> {
  const isCurrent = ({ server, number }: Pick<LogPiece, 'server' | 'number'>): boolean =>
    server === current?.server && number >= current.number;
  const logs = withWholeHeads(await store.history(signal), held);
  const surviving = survivingGtids(logs);
  const last = logs.findLast((log) => log.isCurrent);
  const logged = loggedGtids(logs).union(held);
  const sourceOf = (log: LogInHistory): GtidSet => (isOldCopy(log) ? logged : held);
  for (const log of logs) {
    const isNeeded = !sourceOf(log).contains(log.gtids.intersect(surviving));
    // Kept, because they show what the shard has executed.
    const isFurthest = log === last || executedAfter(log).contains(surviving);
    if (isNeeded || isFurthest || isCurrent(log)) continue;
    // The first piece first: without it, the rest does not count as a log.
    for (const piece of log.pieces) await store.remove(piece, signal);
  }
  const pieces = await store.pieces(signal);
  const beginnings = pieces.filter(({ start }) => start === 0);
  for (const piece of pieces) {
    const isLeftOver = !beginnings.some((beginning) => isOfLog(beginning, piece));
    if (isLeftOver && !isCurrent(piece) && held.contains(piece.gtids)) await store.remove(piece, signal);
  }
}
