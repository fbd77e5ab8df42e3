import type { LoggedStep } from '../../core/consistent-cut.ts';
import { serverVersionText } from '../../../../base/core/binary-log/gtid-events.ts';
import { LogReader } from '../../../../base/core/binary-log/log-reader.ts';
import { parseBranchName } from '../../../../base/core/global-transaction.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import { gtidText, KeptTransactions } from './kept-transactions.ts';
import type { LogStore } from './log-store.ts';
import { readLog } from './read-log.ts';
import { neededRange, type ReplayStep } from './replay-plan.ts';

export interface TailWish {
  /** The replay up to the requested time. */
  readonly steps: readonly ReplayStep[];
  /** In µs since 1970; commits in this range are read. */
  readonly from: number;
  readonly until: number;
}

export interface Tail {
  readonly steps: readonly LoggedStep[];
  /** Whether some transactions are compressed. They may be prepares, which `steps` then lacks. */
  readonly hasCompressed: boolean;
  /** Of the servers on which the transactions were first committed. */
  readonly versions: readonly string[];
}

/**
 * Reads the transactions over several shards at the end of a replay.
 * @throws KlusterError backup_damaged
 */
export async function readTail(
  store: LogStore,
  { steps, from, until }: TailWish,
  signal: AbortSignal,
): Promise<Tail> {
  let hasCompressed = false;
  const versions = new Set<number>();
  const found: LoggedStep[] = [];
  const kept = new KeptTransactions({ until });
  for (const step of steps.flatMap((one) => laterPart(one, from))) {
    if (kept.isOver) break;
    const { log } = step;
    const range = neededRange(step);
    const reader = new LogReader(store.shownName(log), { head: log.head, offset: range.start });
    for await (const bytes of readLog(store, log, range, signal)) {
      for (const transaction of reader.push(bytes)) {
        const { branch, committedAt } = transaction;
        // Ignores older transactions in the same piece, because the rest of that time was not read.
        if (!kept.keeps(step, transaction) || committedAt < from) continue;
        hasCompressed ||= transaction.isCompressed === true;
        if (transaction.serverVersion !== undefined) versions.add(transaction.serverVersion);
        if (branch === null) continue;
        const gtid = gtidText(transaction);
        // Another log may contain the same transaction.
        if (parseBranchName(branch.name) !== undefined && step.gtids.contains(GtidSet.parse(gtid)))
          found.push({ ...branch, gtid, committedAt });
      }
      if (kept.isOver) break;
    }
  }
  return { steps: found, hasCompressed, versions: [...versions].map(serverVersionText) };
}

/**
 * The part of a step that was committed after `from`. Pieces are read completely, so it may include older
 * transactions.
 */
export function laterPart(step: ReplayStep, from: number): readonly ReplayStep[] {
  const later = step.log.pieces
    .filter(({ committedAt }) => committedAt >= from)
    .reduce((sum, { gtids }) => sum.union(gtids), GtidSet.empty)
    .intersect(step.gtids);
  return later.isEmpty ? [] : [{ ...step, gtids: later }];
}
