import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

const taskset = (...words: readonly string[]) =>
  promisify(execFile)('taskset', ['--cpu-list', '--pid', ...words, String(process.pid)]);

/** E.g. `0-2,5`. */
const coresIn = (list: string): number[] =>
  list.split(',').flatMap((range) => {
    const [first = 0, last = first] = range.split('-').map(Number);
    return Array.from({ length: last - first + 1 }, (_, index) => first + index);
  });

/** Keeps this process and its children off half of the cores, which `work` gets as a list for `taskset`. */
export async function withSpareCores<T>(work: (spare: string) => Promise<T>): Promise<T> {
  const all = coresIn((await taskset()).stdout.trim().split(' ').at(-1) ?? '');
  const half = Math.ceil(all.length / 2);
  await taskset('--all-tasks', all.slice(-half).join());
  try {
    return await work(all.slice(0, half).join());
  } finally {
    await taskset('--all-tasks', all.join());
  }
}
