import { execFile } from 'node:child_process';
import { readdir, readFile, readlink, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { markerVariable, type TestRun } from './run/test-run.ts';

const execute = promisify(execFile);

/** A running process that was started by tests. */
export interface LeftProcess {
  readonly pid: number;
  /** In ticks since boot (field 22 of /proc/<pid>/stat). Together with the pid it identifies a process. */
  readonly startTime: string;
  readonly command: string;
}

const endDeadlineMs = 5000;
const pollMs = 50;

/** Processes of the run that still run after `graceMs`. */
export async function leftProcesses(run: TestRun, graceMs: number): Promise<LeftProcess[]> {
  const deadline = performance.now() + graceMs;
  let left = await processesOf(run);
  while (left.length > 0 && performance.now() < deadline) {
    await sleep(pollMs);
    left = await processesOf(run);
  }
  return left;
}

interface ProcessEntry extends LeftProcess {
  readonly parent: number;
  readonly isOfRun: boolean;
}

/**
 * The processes of the run and their child processes, because some children, e.g. of PostgreSQL, have none of
 * the marks.
 */
async function processesOf(run: TestRun): Promise<LeftProcess[]> {
  const pids = (await readdir('/proc')).filter((name) => /^\d+$/.test(name)).map(Number);
  const others = pids.filter((pid) => pid !== process.pid);
  const entries = await Promise.all(others.map((pid) => processEntry(run, pid)));
  const byPid = new Map(entries.filter((entry) => entry !== undefined).map((entry) => [entry.pid, entry]));
  const belongs = (entry: ProcessEntry | undefined): boolean =>
    entry !== undefined && (entry.isOfRun || belongs(byPid.get(entry.parent)));
  return [...byPid.values()].filter(belongs);
}

/** Undefined if the process has ended; a zombie has an empty command line. */
async function processEntry(run: TestRun, pid: number): Promise<ProcessEntry | undefined> {
  const [environment, command, directory, stat] = await Promise.all([
    readProcess(pid, 'environ'),
    readProcess(pid, 'cmdline'),
    readlink(`/proc/${pid}/cwd`).catch(() => ''),
    statOf(pid),
  ]);
  if (stat === undefined || command === '') return undefined;
  const isMarked = environment.split('\0').includes(`${markerVariable}=${run.id}`);
  // Engines may have an empty environment, but their arguments or working directory contain this path.
  const isInDirectory = command.includes(run.directory) || directory.startsWith(run.directory);
  return { pid, ...stat, command: command.replaceAll('\0', ' ').trim(), isOfRun: isMarked || isInDirectory };
}

/** Empty if the process has ended, is a zombie, or belongs to another user. */
async function readProcess(pid: number, file: string): Promise<string> {
  return readFile(`/proc/${pid}/${file}`, 'utf8').catch(() => '');
}

async function statOf(pid: number): Promise<{ parent: number; startTime: string } | undefined> {
  const stat = await readProcess(pid, 'stat');
  // The name (field 2) is in parentheses and can contain spaces; field 3 follows it.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const [parent, startTime] = [fields[1], fields[19]];
  return parent === undefined || startTime === undefined ? undefined : { parent: Number(parent), startTime };
}

/**
 * Ends the processes of a run and deletes its files.
 * @returns descriptions of what was found
 */
export async function removeLeftovers(run: TestRun, graceMs: number): Promise<readonly string[]> {
  const processes = await leftProcesses(run, graceMs);
  for (const left of processes) await endProcess(left);
  const files = await leftFiles(run);
  await removeRunDirectory(run);
  return [...processes.map(({ pid, command }) => `process ${String(pid)}: ${command}`), ...files];
}

/** Kills a process and waits for its end, unless its pid belongs to another process now. */
export async function endProcess(left: LeftProcess): Promise<void> {
  const deadline = performance.now() + endDeadlineMs;
  while ((await isRunning(left)) && performance.now() < deadline) {
    try {
      process.kill(left.pid, 'SIGKILL');
    } catch (error) {
      if (!(error instanceof Error && 'code' in error && error.code === 'ESRCH')) throw error;
    }
    await sleep(pollMs);
  }
}

async function isRunning(left: LeftProcess): Promise<boolean> {
  const stat = await statOf(left.pid);
  return stat?.startTime === left.startTime && (await readProcess(left.pid, 'cmdline')) !== '';
}

/** The files in the run's directory. */
async function leftFiles(run: TestRun): Promise<string[]> {
  const names = await readdir(run.directory).catch(() => []);
  return names.map((name) => join(run.directory, name));
}

async function removeRunDirectory(run: TestRun): Promise<void> {
  await unmountBelow(run.directory);
  await rm(run.directory, { recursive: true, force: true, maxRetries: 5, retryDelay: 100 });
}

/** Unmounts the run's own file system, and the disks of simulated machines after a killed run, innermost first. */
async function unmountBelow(directory: string): Promise<void> {
  const mounts = (await readFile('/proc/self/mounts', 'utf8'))
    .split('\n')
    .map((line) => line.split(' ')[1] ?? '');
  const below = mounts
    .filter((path) => `${path}/`.startsWith(`${directory}/`))
    .toSorted()
    .toReversed();
  for (const path of below) {
    // A frozen disk blocks all processes that use it. For other disks this command fails.
    await execute('fsfreeze', ['--unfreeze', path]).catch(() => undefined);
    await execute('umount', ['-l', path]);
  }
}
