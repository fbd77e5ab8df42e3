import { readFileSync } from 'node:fs';
import { readdir, readFile, readlink } from 'node:fs/promises';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { hasCode } from '../../src/base/core/errors/has-code.ts';
import { statFields, ticksPerSecond } from '../idle/process-usage.ts';
import { workspacePrefix } from '../support/workspace.ts';

const sampleMs = 3000;
/** PF_KTHREAD in the flags of a process. */
const kernelThread = 0x20_00_00;

export interface ProcessSample {
  readonly pid: number;
  readonly parent: number;
  /** Tells processes with the same id apart. */
  readonly startTime: number;
  readonly ticks: number;
  /** Of the children whose end it has waited for. */
  readonly childTicks: number;
  /** The kernel's threads write the benchmark's files, and pass on its packets. */
  readonly isKernel: boolean;
}

const keyOf = ({ pid, startTime }: ProcessSample): string => `${String(pid)} ${String(startTime)}`;

/**
 * Counts the processor time of all processes that do not work for the benchmark. The load average cannot tell this,
 * because most benchmarks fill the cores themselves.
 */
export class ForeignTicks {
  readonly #self: number;
  readonly #usesWorkspace: (pid: number) => Promise<boolean>;
  readonly #guests: readonly number[];
  readonly #isOwn = new Map<string, boolean>();
  /** These inherit the benchmark's orphans, and with them their time. They stay here when a shell between them and it ends. */
  readonly #reapers = new Set([1]);
  #latest: number | undefined;
  #total = 0;

  /**
   * @param usesWorkspace finds the servers of the benchmark whose parent has ended
   * @param guests servers that the benchmark measures, but has not started
   */
  constructor(
    self: number,
    usesWorkspace: (pid: number) => Promise<boolean>,
    guests: readonly number[] = [],
  ) {
    this.#guests = guests;
    this.#self = self;
    this.#usesWorkspace = usesWorkspace;
  }

  /** Between the first sample and the latest one. */
  get total(): number {
    return this.#total;
  }

  async add(processes: readonly ProcessSample[]): Promise<void> {
    const byPid = new Map(processes.map((one) => [one.pid, one]));
    const reapers = this.#reapers;
    for (let at = byPid.get(this.#self); at !== undefined; at = byPid.get(at.parent)) reapers.add(at.pid);
    let sum = 0;
    for (const one of processes)
      if (!(await this.#belongs(one, byPid))) sum += one.ticks + (reapers.has(one.pid) ? 0 : one.childTicks);
    // The sum falls when a child of a reaper ends.
    this.#total += Math.max(0, sum - (this.#latest ?? sum));
    this.#latest = sum;
  }

  async #belongs(one: ProcessSample, byPid: ReadonlyMap<number, ProcessSample>): Promise<boolean> {
    const known = this.#isOwn.get(keyOf(one));
    if (known !== undefined) return known;
    const parent = byPid.get(one.parent);
    const isOwn =
      one.pid === this.#self ||
      one.isKernel ||
      this.#guests.includes(one.pid) ||
      (parent !== undefined && (await this.#belongs(parent, byPid))) ||
      // A server that is there before the start belongs to another run.
      (this.#latest !== undefined && (await this.#usesWorkspace(one.pid)));
    this.#isOwn.set(keyOf(one), isOwn);
    return isOwn;
  }
}

/** Empty if the process has ended, or is hidden from this user. */
export const unlessGone = (text: Promise<string>): Promise<string> =>
  text.catch((error: unknown) => {
    if (hasCode(error, 'ENOENT', 'ESRCH', 'EACCES', 'EPERM')) return '';
    throw error;
  });

async function usesWorkspace(pid: number): Promise<boolean> {
  const directory = `/proc/${String(pid)}`;
  const texts = [readFile(`${directory}/cmdline`, 'utf8'), readlink(`${directory}/cwd`)];
  return (await Promise.all(texts.map(unlessGone))).some((text) => text.includes(workspacePrefix()));
}

async function everyProcess(): Promise<readonly ProcessSample[]> {
  const found: ProcessSample[] = [];
  for (const pid of (await readdir('/proc')).filter((name) => /^\d+$/.test(name))) {
    // The thread pool would take several percent of a core for hundreds of processes.
    const stat = await unlessGone(nextTurn().then(() => readFileSync(`/proc/${pid}/stat`, 'utf8')));
    if (stat === '') continue;
    const field = statFields(stat);
    found.push({
      pid: Number(pid),
      parent: field(4),
      startTime: field(22),
      ticks: field(14) + field(15),
      childTicks: field(16) + field(17),
      isKernel: (field(9) & kernelThread) !== 0,
    });
  }
  return found;
}

/** Runs `work`, and measures how many cores other programs use meanwhile, on average. */
export async function withForeignLoad<T>(
  work: () => Promise<T>,
  guests: readonly number[] = [],
): Promise<{ readonly value: T; readonly foreignCores: number }> {
  const ticks = new ForeignTicks(process.pid, usesWorkspace, guests);
  await ticks.add(await everyProcess());
  const begun = performance.now();
  const ended = new AbortController();
  const watch = async (): Promise<void> => {
    while (!ended.signal.aborted) {
      await sleep(sampleMs, undefined, { signal: ended.signal }).catch(() => undefined);
      await ticks.add(await everyProcess());
    }
  };
  const [value] = await Promise.all([work().finally(() => ended.abort()), watch()]);
  const seconds = (performance.now() - begun) / 1000;
  return { value, foreignCores: ticks.total / ticksPerSecond / seconds };
}
