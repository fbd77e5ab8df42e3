import { readFile } from 'node:fs/promises';
import { hasCode } from '../../src/base/core/errors/has-code.ts';
import { processTree, type ProcessIdentity } from '../../src/base/system/process-identity.ts';

/** Clock ticks per second in /proc/<pid>/stat. Linux always reports 100 to programs (USER_HZ). */
export const ticksPerSecond = 100;

/** The numbers in /proc/<pid>/stat, by their place in proc(5). */
export function statFields(stat: string): (place: number) => number {
  // The name (field 2) is in parentheses and can contain spaces; field 3 follows it.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (place) => Number(fields[place - 3]);
}

/** Resources of a process and its child processes. */
export interface Usage {
  readonly processes: number;
  /** Since their start, including children that have ended. */
  readonly cpuSeconds: number;
  /** KiB of resident memory; shared pages are counted for every process. */
  readonly residentKib: number;
  /** KiB of memory; shared pages are divided by the number of processes that use them. */
  readonly proportionalKib: number;
}

/** Resources of a process and its descendants, without `others` and their descendants. */
export async function usageOf(root: ProcessIdentity, others: readonly ProcessIdentity[]): Promise<Usage> {
  const below = processTree(root);
  const pids = new Set(below.map(({ pid }) => pid));
  const foreign = others.filter(({ pid }) => pid !== root.pid && pids.has(pid)).flatMap(processTree);
  const excluded = new Set(foreign.map(({ pid }) => pid));
  const members = below.filter(({ pid }) => !excluded.has(pid));
  if (members.length === 0) throw new Error(`process ${String(root.pid)} has ended while it was measured`);
  const usages = (await Promise.all(members.map(({ pid }) => usageUnlessEnded(pid)))).flat();
  const sum = (value: (usage: Usage) => number): number =>
    usages.reduce((total, usage) => total + value(usage), 0);
  return {
    processes: usages.length,
    cpuSeconds: sum(({ cpuSeconds }) => cpuSeconds),
    residentKib: sum(({ residentKib }) => residentKib),
    proportionalKib: sum(({ proportionalKib }) => proportionalKib),
  };
}

/** A child, such as a session of PostgreSQL, can end after it was listed. */
async function usageUnlessEnded(pid: number): Promise<Usage[]> {
  try {
    return [await usageOfOne(pid)];
  } catch (error) {
    if (hasCode(error, 'ENOENT', 'ESRCH')) return [];
    throw error;
  }
}

async function usageOfOne(pid: number): Promise<Usage> {
  const directory = `/proc/${String(pid)}`;
  const [stat, memory] = await Promise.all([
    readFile(`${directory}/stat`, 'utf8'),
    readFile(`${directory}/smaps_rollup`, 'utf8'),
  ]);
  const field = statFields(stat);
  const ticks = field(14) + field(15) + field(16) + field(17);
  return {
    processes: 1,
    cpuSeconds: ticks / ticksPerSecond,
    residentKib: kib(memory, 'Rss'),
    proportionalKib: kib(memory, 'Pss'),
  };
}

function kib(memory: string, name: string): number {
  const found = new RegExp(`^${name}: +(\\d+) kB$`, 'm').exec(memory)?.[1];
  if (found === undefined) throw new Error(`smaps_rollup has no ${name}`);
  return Number(found);
}
