import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { GtidRuns } from '../../../../base/core/binary-log/gtid-runs.ts';
import { LogReader, type LoggedTransaction } from '../../../../base/core/binary-log/log-reader.ts';
import type { GtidSet } from '../../../../base/core/gtid-set.ts';
import { KeptTransactions, type LogEnd } from './kept-transactions.ts';
import type { LogStore } from './log-store.ts';
import { readLog } from './read-log.ts';
import { ReplayFile } from './replay-file.ts';
import { neededRange, type ReplayStep } from './replay-plan.ts';

/** Logs in a directory, ready for the replay. */
export interface FetchedLogs {
  /** File names in order. */
  readonly files: readonly string[];
  /** Transactions in the files. */
  readonly gtids: GtidSet;
  /** Time of the latest commit in µs since 1970; 0 if there is none. */
  readonly committedAt: number;
  /** True if the replay ends in these files. Nothing that follows them may be executed. */
  readonly isOver: boolean;
}

export interface LogFetch extends LogEnd {
  readonly steps: readonly ReplayStep[];
  /** Nobody else may write to it. */
  readonly directory: string;
}

/** @throws KlusterError backup_damaged */
export async function fetchLogs(
  store: LogStore,
  { steps, directory, ...end }: LogFetch,
  signal: AbortSignal,
): Promise<FetchedLogs> {
  const files: string[] = [];
  const runs = new GtidRuns();
  let committedAt = 0;
  const kept = new KeptTransactions(end);
  for (const step of steps) {
    const isKept = (transaction: LoggedTransaction): boolean => {
      if (!kept.keeps(step, transaction)) return false;
      runs.add(transaction);
      committedAt = Math.max(committedAt, transaction.committedAt);
      // The server would parse a statement before it skips it, and a newer version may refuse what the image has long undone.
      return step.gtids.has(transaction.source, transaction.number);
    };
    // Different from the names of the server's own relay logs. Otherwise the server would write to this file.
    const name = `archived.${String(files.length + 1).padStart(6, '0')}`;
    const file = await open(join(directory, name), 'wx', 0o600);
    try {
      await copyLog(store, step, { output: new ReplayFile(file, isKept), isOver: () => kept.isOver }, signal);
    } finally {
      await file.close();
    }
    files.push(name);
    if (kept.isOver) break;
  }
  return { files, gtids: runs.toSet(), committedAt, isOver: kept.isOver };
}

interface LogTarget {
  readonly output: ReplayFile;
  readonly isOver: () => boolean;
}

async function copyLog(
  store: LogStore,
  step: ReplayStep,
  { output, isOver }: LogTarget,
  signal: AbortSignal,
): Promise<void> {
  const { log } = step;
  const range = neededRange(step);
  const reader = new LogReader(store.shownName(log), { head: log.head, offset: range.start });
  for await (const bytes of readLog(store, log, { start: 0, end: log.head.bytes }, signal))
    await output.begin(bytes);
  let position = range.start;
  for await (const bytes of readLog(store, log, range, signal)) {
    await output.add(bytes, position, reader.push(bytes));
    position += bytes.length;
    if (isOver()) break;
  }
  await output.finish();
}
