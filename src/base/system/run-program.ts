import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { KlusterError } from '../core/errors/kluster-error.ts';
import type { EngineUser } from './engine-user.ts';
import { reportingFileWork } from './file-work.ts';
import { childIdentity } from './process-identity.ts';

const run = promisify(execFile);

interface ProgramRun {
  readonly file: string;
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  readonly user: EngineUser;
  readonly cwd: string;
  readonly signal: AbortSignal;
  readonly deadlineMs: number;
  /** True: its reading and writing count as progress. */
  readonly reportsProgress?: boolean;
  /** Standard input of the program. Default: empty. */
  readonly input?: string;
}

const shownOutput = 2_000;

/** The minimal environment for programs of an engine; the agent's own variables are not passed on. */
export const cleanEnvironment: Readonly<Record<string, string>> = {
  PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
  LC_ALL: 'C.UTF-8',
  TZ: 'UTC',
};

/** Only root can choose the user of a process. Otherwise this process already runs as the engine user. */
export function asUser(user: EngineUser): { uid?: number; gid?: number } {
  return process.getuid?.() === 0 ? { uid: user.uid, gid: user.gid } : {};
}

/**
 * Runs a program of an engine to its end, and returns its output.
 * @throws KlusterError instance_start_failed with the end of its output.
 */
export async function runProgram(what: string, program: ProgramRun): Promise<string> {
  try {
    const running = run(program.file, [...program.args], {
      cwd: program.cwd,
      env: { ...cleanEnvironment, ...program.env },
      signal: program.signal,
      timeout: program.deadlineMs,
      killSignal: 'SIGKILL',
      maxBuffer: 16 * 1024 * 1024,
      ...asUser(program.user),
    });
    // A program that ends before it has read its input reports the reason itself.
    running.child.stdin?.on('error', () => undefined).end(program.input ?? '');
    const { pid } = running.child;
    if (pid === undefined || program.reportsProgress !== true) return (await running).stdout;
    return (await reportingFileWork({ identity: childIdentity(pid), signal: program.signal }, running))
      .stdout;
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    const output = 'stderr' in error ? String(error.stderr).trim().slice(-shownOutput) : error.message;
    throw new KlusterError('instance_start_failed', `${what} failed: ${output}`, { cause: error });
  }
}

/** A program and its arguments, started without a shell. */
export interface ProgramCommand {
  readonly file: string;
  readonly args: readonly string[];
}
