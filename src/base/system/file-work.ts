import { stat } from 'node:fs/promises';
import { isDeadlineError, unlessStalled, whileWatching } from '../core/abort.ts';
import { reportProgress } from '../core/progress.ts';
import { processTree, type ProcessIdentity } from './process-identity.ts';
import { readIoCounters } from './read-watch.ts';

interface Watched {
  /** Its children count too. */
  readonly identity: ProcessIdentity;
  readonly logFile?: string;
  readonly signal: AbortSignal;
  /** In ms; default: five seconds. */
  readonly everyMs?: number;
}

/** Between two looks. Less may come from the attempts to log in to a server that hangs. */
const leastBytes = 1024 * 1024;

/** Reports progress while a process reads or writes files, until `ended` settles. Reports none if the system does not show this. */
export function reportingFileWork<T>(
  { identity, logFile, signal, everyMs = 5000 }: Watched,
  ended: Promise<T>,
): Promise<T> {
  let before: number | undefined;
  const look = async (watching: AbortSignal): Promise<void> => {
    const moved = await Promise.all(processTree(identity).map(({ pid }) => movedBytes(pid)));
    // A server that hangs may still fill its log.
    const log = logFile === undefined ? null : await stat(logFile).catch(() => null);
    const bytes = moved.reduce((sum, one) => sum + one, 0) - (log?.size ?? 0);
    if (bytes - (before ?? bytes) >= leastBytes) reportProgress(watching);
    before = bytes;
  };
  return whileWatching({ signal, everyMs, look }, () => ended);
}

/** proc_pid_io(5). `rchar` and `wchar` lack asynchronous calls, and the others lack what the cache serves. */
async function movedBytes(pid: number): Promise<number> {
  const text = (await readIoCounters(pid)) ?? '';
  const of = (name: string): number => Number(new RegExp(`^${name}: (\\d+)$`, 'm').exec(text)?.[1] ?? 0);
  return of('rchar') + of('read_bytes') + Math.max(of('wchar'), of('write_bytes'));
}

/** The result of `ended`; `late` when the process has not worked on its files for this time. */
export async function whileWorking<T>(
  milliseconds: number,
  watched: Watched,
  ended: Promise<T>,
): Promise<T | 'late'> {
  const outcome = Promise.allSettled([ended]);
  try {
    await unlessStalled(milliseconds, watched.signal, (signal) =>
      reportingFileWork({ ...watched, signal }, outcome),
    );
  } catch (error) {
    watched.signal.throwIfAborted();
    if (isDeadlineError(error)) return 'late';
    throw error;
  }
  return ended;
}
