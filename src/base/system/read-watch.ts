import { readFile } from 'node:fs/promises';
import { hasCode } from '../core/errors/has-code.ts';

/**
 * Tells a process that hangs from one that has much to do, for work that has to read files. Writes and processor time say
 * nothing: a server that hangs may still spin and fill its log.
 */
export class ReadWatch {
  readonly #pid: number;
  #counters: string | null = null;
  #readAt = performance.now();

  constructor(pid: number) {
    this.#pid = pid;
  }

  /** In ms, since the last call that noticed a read. 0 if the system does not show the reads of the process. */
  async idleMs(): Promise<number> {
    const counters = await readCounters(this.#pid);
    const now = performance.now();
    if (counters === null || counters !== this.#counters) this.#readAt = now;
    this.#counters = counters;
    return now - this.#readAt;
  }
}

/** proc_pid_io(5). `rchar` lacks asynchronous reads, and `read_bytes` lacks reads from the cache. */
async function readCounters(pid: number): Promise<string | null> {
  return (await readIoCounters(pid))?.match(/^(rchar|read_bytes): \d+$/gm)?.join(' ') ?? null;
}

export async function readIoCounters(pid: number): Promise<string | null> {
  try {
    return await readFile(`/proc/${String(pid)}/io`, 'utf8');
  } catch (error) {
    // The process has ended, the kernel has no such counters, or a container forbids reading them.
    if (hasCode(error, 'ENOENT', 'ESRCH', 'EACCES', 'EPERM')) return null;
    throw error;
  }
}
