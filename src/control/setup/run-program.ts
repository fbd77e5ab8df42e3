import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { errorText } from '../../base/core/errors/kluster-error.ts';
import { SetupError } from './report.ts';

interface ProgramResult {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

interface RunOptions {
  readonly deadlineMs?: number;
  readonly environment?: Readonly<Record<string, string>>;
  /** Open files that the program inherits as file descriptors from 3 on. */
  readonly files?: readonly number[];
  /** Working directory; default: that of setup. */
  readonly directory?: string;
}

const defaultDeadlineMs = 60_000;

const running = new Set<ChildProcess>();
let interrupted = false;

/** Ends all running programs and starts no further ones. Their callers get an error and clean up. */
export function interruptPrograms(): void {
  interrupted = true;
  for (const child of running) child.kill('SIGTERM');
}

/** An interruption concerns one run of setup, not the whole process. */
export function endInterruption(): void {
  interrupted = false;
}

/**
 * Runs a program and collects its output.
 * @throws SetupError when it cannot be started, exceeds the deadline, or setup is interrupted
 */
export async function runProgram(
  command: readonly [file: string, ...args: string[]],
  options: RunOptions = {},
): Promise<ProgramResult> {
  if (interrupted) throw new SetupError('setup was interrupted', 'Run it again.');
  const [file, ...args] = command;
  const deadlineMs = options.deadlineMs ?? defaultDeadlineMs;
  const child = spawn(file, args, {
    stdio: ['ignore', 'pipe', 'pipe', ...(options.files ?? [])],
    env: { ...process.env, LC_ALL: 'C', ...options.environment },
    timeout: deadlineMs,
    cwd: options.directory,
  });
  running.add(child);
  const output = { stdout: '', stderr: '' };
  child.stdout?.setEncoding('utf8').on('data', (text: string) => (output.stdout += text));
  child.stderr?.setEncoding('utf8').on('data', (text: string) => (output.stderr += text));
  try {
    await once(child, 'close');
  } catch (error) {
    throw new SetupError(
      `${file} cannot be started: ${errorText(error)}`,
      `Install ${file} on this machine.`,
      error,
    );
  } finally {
    running.delete(child);
  }
  if (child.signalCode !== null) {
    const what = `${file} was ended by ${child.signalCode} (its deadline is ${deadlineMs / 1000} s)`;
    throw new SetupError(what, 'Run setup again.');
  }
  return { status: child.exitCode, ...output };
}

/**
 * Like `runProgram`, but the program must succeed.
 * @throws SetupError with its first error, the file with its whole output, and `advice`
 */
export async function runOrFail(
  command: readonly [file: string, ...args: string[]],
  advice: string,
  options: RunOptions = {},
): Promise<string> {
  const result = await runProgram(command, options);
  if (result.status !== 0) throw await failureOf(command, result, advice);
  return result.stdout;
}

/** The error of `runOrFail`. */
export async function failureOf(
  command: readonly [file: string, ...args: string[]],
  result: ProgramResult,
  advice: string,
): Promise<SetupError> {
  const printed = withoutPasswords(`${result.stdout}\n${result.stderr}`.trim());
  const file = join(await mkdtemp(join(tmpdir(), 'kluster-setup-')), `${basename(command[0])}.log`);
  await writeFile(file, `${command.join(' ')}\n${printed}\n`, { mode: 0o600 });
  return new SetupError(
    `${command[0]} failed with status ${result.status}: ${firstError(printed)} (all that it printed is in ${file})`,
    advice,
  );
}

/** apt and conda print the addresses of mirrors, which may contain a password or a token. */
function withoutPasswords(text: string): string {
  return text.replaceAll(/:\/\/[^/@\s]+@/g, '://').replaceAll(/\/t\/[\w-]+\//g, '/');
}

/** The start of error lines of compilers, make, apt, dpkg and conda. Later lines are mostly consequences. */
const errorLine =
  /(?:^|[\s:])(?:fatal )?error:|^(?:E|Err:\d+|dpkg|make(?:\[\d+\])?): |^Err:|^critical |^Conda\w*Error|^"message":/i;

/** The first error in the output of a program, or its last line if no line looks like an error. */
export function firstError(printed: string): string {
  const lines = printed.split('\n').map((line) => line.trim());
  const found = lines.find((line) => errorLine.test(line)) ?? lines.findLast((line) => line !== '');
  return found ?? 'it printed nothing';
}
