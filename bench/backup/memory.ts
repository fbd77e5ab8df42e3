import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { hasCode } from '../../src/core/errors/has-code.ts';
import { meanwhile } from './meanwhile.ts';

const intervalMs = 100;
const storingProgram = 'image-process-main';

/** Empty if the process has ended. */
async function readProcess(path: string): Promise<string> {
  return readFile(path, 'utf8').catch((error: unknown) => {
    if (hasCode(error, 'ENOENT', 'ESRCH')) return '';
    throw error;
  });
}

/** Without the program itself, which all processes of Node.js share. */
async function ownMib(pid: number): Promise<number> {
  const status = await readProcess(`/proc/${String(pid)}/status`);
  return Number(/^RssAnon:\s+(\d+) kB$/m.exec(status)?.[1] ?? 0) / 1024;
}

/** The process that stores a copy for a manager or an agent. */
async function storingMib(pid: number): Promise<number> {
  const children = await readProcess(`/proc/${String(pid)}/task/${String(pid)}/children`);
  let largest = 0;
  for (const child of children.trim().split(' ').filter(Boolean).map(Number)) {
    const command = await readProcess(`/proc/${String(child)}/cmdline`);
    if (command.includes(storingProgram)) largest = Math.max(largest, await ownMib(child));
  }
  return largest;
}

export interface Memory {
  /** By how many MiB each process grows at most. */
  readonly growth: readonly number[];
  /** Memory of the largest process that stores a copy. */
  readonly storing: number;
}

/** Memory of managers and agents while `work` is done. */
export async function memoryDuring<T>(
  pids: readonly number[],
  work: () => Promise<T>,
): Promise<Memory & { readonly result: T }> {
  const before = await Promise.all(pids.map(ownMib));
  const peaks = [...before];
  let storing = 0;
  const result = await meanwhile(work, async () => {
    for (const [index, pid] of pids.entries()) {
      peaks[index] = Math.max(peaks[index] ?? 0, await ownMib(pid));
      storing = Math.max(storing, await storingMib(pid));
    }
    await sleep(intervalMs);
  });
  return { result, storing, growth: peaks.map((peak, index) => peak - (before[index] ?? 0)) };
}
