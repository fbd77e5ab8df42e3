import { readFile } from 'node:fs/promises';
import { hasCode } from '../../src/base/core/errors/has-code.ts';

/** A file of a process in /proc. Empty if the process has ended. */
export async function readProcess(pid: number, file: string): Promise<string> {
  return readFile(`/proc/${String(pid)}/${file}`, 'utf8').catch((error: unknown) => {
    if (hasCode(error, 'ENOENT', 'ESRCH')) return '';
    throw error;
  });
}

/** The processes that store or fetch images for a manager or an agent. */
export async function imageProcessesOf(pid: number): Promise<readonly number[]> {
  const children = await readProcess(pid, `task/${String(pid)}/children`);
  const found: number[] = [];
  for (const child of children.trim().split(' ').filter(Boolean).map(Number))
    if ((await readProcess(child, 'cmdline')).includes('image-process-main')) found.push(child);
  return found;
}
