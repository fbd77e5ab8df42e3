import { readdirSync, writeFileSync } from 'node:fs';
import { constants, getPriority, setPriority } from 'node:os';
import { errorText } from '../core/errors/kluster-error.ts';

/** What the kernel answers when the process has ended, or when it has no such groups. */
const harmless = ['ENOENT', 'ESRCH', 'EACCES', 'EPERM', 'EAGAIN', 'EROFS'];

/**
 * Lowers the priority of a process.
 * @param steps each step gives it a fifth less of a busy processor. After five, a server gets three times as much.
 */
export function lowerPriority(pid: number, steps = 5): void {
  unlessEnded(() => {
    const priority = Math.min(constants.priority.PRIORITY_LOW, getPriority(pid) + steps);
    // On Linux, each thread has a priority of its own. The main thread comes first, because new ones inherit from it.
    setPriority(pid, priority);
    for (const thread of readdirSync(`/proc/${String(pid)}/task`))
      unlessEnded(() => setPriority(Number(thread), priority));
    // Servers have sessions of their own. The kernel may schedule sessions as groups, and then compares only the
    // priorities of the groups (sched(7), "The autogroup feature").
    writeFileSync(`/proc/${String(pid)}/autogroup`, String(priority));
  });
}

function unlessEnded(change: () => void): void {
  try {
    change();
  } catch (error) {
    // The errors of node:os have a code of their own; all messages have the code of the kernel.
    if (!harmless.some((code) => errorText(error).includes(code))) throw error;
  }
}
