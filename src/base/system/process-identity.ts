import { readdirSync, readFileSync, readlinkSync, statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { hasCode } from '../core/errors/has-code.ts';

/**
 * Identifies a process. The kernel reuses pids, but the pair of pid and start time is unique until the next
 * boot. The start time is in clock ticks since boot: field 22 of /proc/<pid>/stat, see proc(5).
 */
export interface ProcessIdentity {
  readonly pid: number;
  readonly startTime: number;
}

export interface ProcessStatus extends ProcessIdentity {
  /** R, S, D, T, Z … as in proc(5). */
  readonly state: string;
  readonly parent: number;
}

const gone = ['ENOENT', 'ESRCH'];

function readProc(path: string): string | null {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    // The process ended before or while it was read.
    if (hasCode(error, ...gone)) return null;
    throw error;
  }
}

/**
 * Parses /proc/<pid>/stat. The command name (field 2) can contain spaces and parentheses, so fields are
 * counted from its end.
 */
export function parseProcessStatus(text: string): ProcessStatus {
  const afterName = text
    .slice(text.lastIndexOf(')') + 2)
    .trim()
    .split(' ');
  const [state, parent] = afterName;
  const startTime = afterName[19];
  if (state === undefined || parent === undefined || startTime === undefined) {
    throw new Error(`process status cannot be understood: ${text}`);
  }
  return { pid: Number.parseInt(text, 10), state, parent: Number(parent), startTime: Number(startTime) };
}

/**
 * The threads of a killed process end one after another. Until the last one has ended, the process keeps its
 * files, locks and ports.
 */
function hasOtherThreads(pid: number): boolean {
  try {
    return readdirSync(`/proc/${String(pid)}/task`).length > 1;
  } catch (error) {
    if (hasCode(error, ...gone)) return false;
    throw error;
  }
}

/**
 * Null if the process does not exist, or is a zombie without other threads. The first thread can be a zombie
 * while others still run.
 */
function processStatus(pid: number): ProcessStatus | null {
  const text = readProc(`/proc/${String(pid)}/stat`);
  if (text === null || text === '') return null;
  const status = parseProcessStatus(text);
  const ended = status.state === 'X' || (status.state === 'Z' && !hasOtherThreads(pid));
  return ended ? null : status;
}

export function identityOf(pid: number): ProcessIdentity | null {
  const status = processStatus(pid);
  return status === null ? null : { pid: status.pid, startTime: status.startTime };
}

/** The identity of a child process. The kernel keeps it until this process has read its exit status. */
export function childIdentity(pid: number): ProcessIdentity {
  const text = readProc(`/proc/${String(pid)}/stat`);
  if (text === null) throw new Error(`process ${String(pid)} is not in /proc: is it mounted?`);
  return { pid, startTime: parseProcessStatus(text).startTime };
}

export function isAlive(identity: ProcessIdentity): boolean {
  return processStatus(identity.pid)?.startTime === identity.startTime;
}

/** The arguments of a process; empty if it has ended. */
function processArguments(pid: number): readonly string[] {
  return (readProc(`/proc/${String(pid)}/cmdline`) ?? '').split('\0');
}

function everyPid(): readonly number[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map(Number);
}

function belongsTo(pid: number, uid: number): boolean {
  return statSync(`/proc/${String(pid)}`, { throwIfNoEntry: false })?.uid === uid;
}

export function hasProcesses(uid: number): boolean {
  return everyPid().some((pid) => belongsTo(pid, uid) && identityOf(pid) !== null);
}

/** Processes of a user that were started with this argument, without the children of such processes. */
export function findByArgument(argument: string, uid: number): readonly ProcessIdentity[] {
  return withoutChildren(
    everyPid().filter((pid) => processArguments(pid).includes(argument) && belongsTo(pid, uid)),
  );
}

function withoutChildren(pids: readonly number[]): readonly ProcessIdentity[] {
  const found = pids.map((pid) => processStatus(pid)).filter((status) => status !== null);
  return found
    .filter((status) => !found.some((other) => other.pid === status.parent))
    .map(({ pid, startTime }) => ({ pid, startTime }));
}

/** The first argument of a process, which is the path of its program unless it has changed it; empty if it has ended. */
export const programOf = (pid: number): string => processArguments(pid)[0] ?? '';

/** Without symbolic links. Empty for processes of other users, and of the kernel. */
function realProgramOf(pid: number): string {
  try {
    return readlinkSync(`/proc/${String(pid)}/exe`);
  } catch (error) {
    if (hasCode(error, ...gone, 'EACCES', 'EPERM')) return '';
    throw error;
  }
}

/** Running processes of all users whose program, or loader, is below a directory; without the children of such processes. */
export function findByPath(directory: string): readonly ProcessIdentity[] {
  return withoutChildren(
    everyPid().filter((pid) =>
      [programOf(pid), realProgramOf(pid)].some((path) => path.startsWith(`${directory}/`)),
    ),
  );
}

function workingDirectory(pid: number): string | null {
  try {
    return readlinkSync(`/proc/${String(pid)}/cwd`);
  } catch (error) {
    // The kernel hides it for protected processes, also from their own user.
    if (hasCode(error, ...gone, 'EACCES')) return null;
    throw error;
  }
}

/** Running processes of a user with this working directory. */
export function findByDirectory(directory: string, uid: number): readonly ProcessIdentity[] {
  const there = everyPid().filter((pid) => belongsTo(pid, uid) && workingDirectory(pid) === directory);
  return there.map((pid) => identityOf(pid)).filter((identity) => identity !== null);
}

export interface ProcessInDirectory extends ProcessIdentity {
  /** The working directory, or an argument that is a path below the directory. */
  readonly path: string;
}

/** Running processes of a user whose working directory or arguments are below this directory. */
export function findBelow(directory: string, uid: number): readonly ProcessInDirectory[] {
  const inside = (text: string): string | undefined => {
    // A path can follow the name of an option. A longer path that only contains the directory is another one.
    const path = text.replace(/^[^/]*/u, '');
    return path.startsWith(`${directory}/`) ? path : undefined;
  };
  return everyPid().flatMap((pid) => {
    if (!belongsTo(pid, uid)) return [];
    const path = [workingDirectory(pid) ?? '', ...processArguments(pid)]
      .map(inside)
      .find((found) => found !== undefined);
    const identity = path === undefined ? null : identityOf(pid);
    return path === undefined || identity === null ? [] : [{ ...identity, path }];
  });
}

/** The process and its descendants, except those that another parent has adopted. */
export function processTree(root: ProcessIdentity): readonly ProcessIdentity[] {
  if (!isAlive(root)) return [];
  const all = everyPid()
    .map((pid) => processStatus(pid))
    .filter((status) => status !== null);
  const tree: ProcessIdentity[] = [root];
  for (const member of tree) {
    const children = all.filter(
      (status) => status.parent === member.pid && status.startTime >= member.startTime,
    );
    tree.push(...children.map(({ pid, startTime }) => ({ pid, startTime })));
  }
  return tree;
}

/** Sends a signal if the process still exists; otherwise returns false. */
export function sendSignal(identity: ProcessIdentity, signal: NodeJS.Signals): boolean {
  if (!isAlive(identity)) return false;
  try {
    return process.kill(identity.pid, signal);
  } catch (error) {
    if (hasCode(error, 'ESRCH')) return false;
    throw error;
  }
}

/** Changes with each start of the machine. */
export const bootId = async (): Promise<string> =>
  (await readFile('/proc/sys/kernel/random/boot_id', 'utf8')).trim();
