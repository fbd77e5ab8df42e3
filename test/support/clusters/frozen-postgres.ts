import { readFile } from 'node:fs/promises';

function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch (error) {
    // A process of the server may end at any time.
    if (!(error instanceof Error && 'code' in error && error.code === 'ESRCH')) throw error;
  }
}

/** Stops all processes of a PostgreSQL server while `work` runs, as a paused virtual machine would be. */
export async function whileFrozen<T>(postmaster: number, work: () => Promise<T>): Promise<T> {
  // First, so that it starts no more processes.
  signal(postmaster, 'SIGSTOP');
  const list = await readFile(`/proc/${String(postmaster)}/task/${String(postmaster)}/children`, 'utf8');
  const children = list.split(' ').filter(Boolean).map(Number);
  for (const pid of children) signal(pid, 'SIGSTOP');
  try {
    return await work();
  } finally {
    for (const pid of [...children, postmaster]) signal(pid, 'SIGCONT');
  }
}
