import { readFile } from 'node:fs/promises';
import { cpus } from 'node:os';
import type { Instance } from '../instances/instance.ts';
import { hasCode } from '../../base/core/errors/has-code.ts';
import type { SerialQueue } from '../../base/core/serial-queue.ts';
import type { RecordedFigures } from '../../base/engines/engine.ts';
import { FigureMeter } from '../../base/engines/figure-meter.ts';
import { filesBelow } from '../../base/system/file-tree.ts';
import { askMetrics } from './ask-metrics.ts';
import type { RecordedValues } from './ring-file.ts';

/** In ms; the next reading comes after ten seconds. */
const deadlineMs = 5000;
const mebibyte = 1024 * 1024;

/** Reads the figures of one server. */
export class ServerFigures {
  readonly #meter: FigureMeter<string>;
  readonly #size: DirectorySize;
  #cpu: { readonly seconds: number; readonly at: number } | null = null;

  constructor({ sources }: RecordedFigures, sizes: SerialQueue) {
    this.#meter = new FigureMeter<string>(sources);
    this.#size = new DirectorySize(sizes);
  }

  async read(instance: Instance, signal: AbortSignal): Promise<RecordedValues> {
    const { pid, disk } = instance.view();
    const [metrics, use] = await Promise.all([
      askMetrics(instance, deadlineMs, signal),
      pid === null ? null : processUse(pid),
    ]);
    const now = performance.now();
    return {
      ...(metrics !== null && this.#meter.read(metrics, now)),
      up: Number(metrics !== null),
      cpu: this.#cpuPercent(use, now),
      memory: use?.memoryBytes ?? null,
      size: this.#size.current(instance.engine.directories),
      disk_free: typeof disk?.availableMb === 'number' ? disk.availableMb * mebibyte : null,
    };
  }

  #cpuPercent(use: ProcessUse | null, now: number): number | null {
    const before = this.#cpu;
    this.#cpu = use === null ? null : { seconds: use.cpuSeconds, at: now };
    // After a restart of the server its time begins again.
    if (use === null || before === null || use.cpuSeconds < before.seconds) return null;
    return ((use.cpuSeconds - before.seconds) / ((now - before.at) / 1000) / cpus().length) * 100;
  }
}

/** In ms; a server can have thousands of files. */
const freshMs = 300_000;

/** Disk space of all files of one server, read again every few minutes. */
class DirectorySize {
  readonly #turns: SerialQueue;
  #bytes: number | null = null;
  /** Time of the last reading on the monotonic clock. */
  #readAt = Number.NEGATIVE_INFINITY;

  /** @param turns shared by all servers: a hung disk blocks a thread of the agent, but only one */
  constructor(turns: SerialQueue) {
    this.#turns = turns;
  }

  /** The last known size. Reads it again in the background when it is old. */
  current(directories: readonly string[]): number | null {
    if (performance.now() > this.#readAt + freshMs) {
      this.#readAt = performance.now();
      void this.#turns.take(() => this.#read(directories)).catch(() => undefined);
    }
    return this.#bytes;
  }

  async #read(directories: readonly string[]): Promise<void> {
    try {
      let bytes = 0;
      for (const directory of directories)
        for (const file of await filesBelow(directory)) bytes += file.bytes;
      this.#bytes = bytes;
    } catch (error) {
      // The server has deleted a file meanwhile.
      if (!hasCode(error, 'ENOENT')) throw error;
      this.#readAt = Number.NEGATIVE_INFINITY;
    }
  }
}

/** Clock ticks per second in /proc, independent of the kernel's timer: sysconf(3), _SC_CLK_TCK. */
const ticksPerSecond = 100;
const kibibyte = 1024;

interface ProcessUse {
  /** Since its start, with ended child processes. */
  readonly cpuSeconds: number;
  readonly memoryBytes: number;
}

interface OneProcess {
  /** Own time, and the time of ended children. */
  readonly seconds: number;
  readonly privateBytes: number;
  readonly sharedBytes: number;
}

/** Null if the process has ended. */
async function read(path: string): Promise<string | null> {
  return readFile(path, 'utf8').catch((error: unknown) => {
    if (hasCode(error, 'ENOENT', 'ESRCH')) return null;
    throw error;
  });
}

/** proc_pid_stat(5), proc_pid_status(5) */
async function useOf(pid: string): Promise<OneProcess | null> {
  const [stat, status] = await Promise.all([read(`/proc/${pid}/stat`), read(`/proc/${pid}/status`)]);
  if (stat === null || status === null) return null;
  // The name of the program can contain spaces and parentheses. After it come the fields from the third one on.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const times = fields.slice(11, 15).map(Number);
  const bytes = (name: string): number =>
    Number(new RegExp(`^${name}:\\s+(\\d+) kB$`, 'm').exec(status)?.[1] ?? 0) * kibibyte;
  return {
    seconds: times.reduce((sum, ticks) => sum + ticks, 0) / ticksPerSecond,
    privateBytes: bytes('RssAnon'),
    sharedBytes: bytes('RssFile') + bytes('RssShmem'),
  };
}

/**
 * Processor time and memory of a server with its child processes. Null if it has ended. Shared memory is
 * counted once.
 */
export async function processUse(pid: number): Promise<ProcessUse | null> {
  const server = String(pid);
  // Some kernels do not have this file. Then only the server itself is counted.
  const children = (await read(`/proc/${server}/task/${server}/children`)) ?? '';
  const pids = [server, ...children.split(' ').filter((child) => child !== '')];
  const found = (await Promise.all(pids.map(useOf))).filter((use) => use !== null);
  if (found.length === 0) return null;
  return {
    cpuSeconds: found.reduce((sum, { seconds }) => sum + seconds, 0),
    memoryBytes:
      found.reduce((sum, { privateBytes }) => sum + privateBytes, 0) +
      Math.max(...found.map(({ sharedBytes }) => sharedBytes)),
  };
}
