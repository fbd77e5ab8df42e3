import { spawn, type ChildProcess } from 'node:child_process';
import { pipeline } from 'node:stream/promises';
import { KlusterError, errorText } from '../core/errors/kluster-error.ts';
import { hidden } from '../core/user-values.ts';
import type { EngineUser } from './engine-user.ts';
import { asUser, cleanEnvironment, type ProgramCommand } from './run-program.ts';
import { reportProgress } from '../core/progress.ts';

export interface PipedProgram {
  readonly command: ProgramCommand;
  /** Additional environment variables. Passwords are passed here, not as arguments. */
  readonly env: Readonly<Record<string, string>>;
}

export interface Piping {
  readonly from: PipedProgram;
  readonly to: PipedProgram;
  readonly user: EngineUser;
  /** Changes the text on its way. The whole text is then kept in memory. */
  readonly change?: (text: string) => string;
}

const shownOutput = 2000;

/** The beginning has the first error, and the end the reason of an exit. */
const shortened = (output: string): string =>
  output.length <= 2 * shownOutput
    ? output
    : `${output.slice(0, shownOutput)}…${output.slice(1 - shownOutput)}`;

/**
 * Sends the output of one program to another one. Returns the error output of the second program.
 * @throws KlusterError program_failed when one of them ends with an error
 */
export async function pipePrograms({ from, to, user, change }: Piping, signal: AbortSignal): Promise<string> {
  const start = ({ command, env }: PipedProgram): ChildProcess =>
    spawn(command.file, [...command.args], {
      cwd: '/',
      env: { ...cleanEnvironment, ...env },
      signal,
      killSignal: 'SIGKILL',
      ...asUser(user),
    });
  const source = start(from);
  const target = start(to);
  const ends = [ended(source, from), ended(target, to)] as const;
  const { stdout } = source;
  const { stdin } = target;
  if (stdout === null || stdin === null) throw new TypeError('a program without pipes');
  target.stdout?.resume();
  const passing =
    change === undefined
      ? pipeline(stdout, stdin)
      : pipeline(
          stdout,
          async function* (parts: AsyncIterable<Buffer>) {
            const whole: Buffer[] = [];
            for await (const part of parts) whole.push(part);
            yield change(Buffer.concat(whole).toString('utf8'));
          },
          stdin,
        );
  if (change === undefined) stdout.on('data', () => reportProgress(signal));
  // A program that ends early reports the reason itself.
  const [, complaints] = await Promise.all([ends[0], ends[1], passing.catch(() => undefined)]);
  return complaints;
}

async function ended(process: ChildProcess, { command }: PipedProgram): Promise<string> {
  let complaints = '';
  process.stderr?.on('data', (part: Buffer) => {
    complaints = shortened(`${complaints}${part.toString('utf8')}`);
  });
  const name = command.file.split('/').at(-1) ?? command.file;
  // psql quotes the rows that a server refuses.
  const failure = (why: string): KlusterError =>
    new KlusterError('program_failed', `${name} failed: ${why} ${hidden}`, {
      userValues: [complaints.trim()],
    });
  return new Promise((resolve, reject) => {
    process.once('error', (error) => {
      reject(failure(errorText(error)));
    });
    process.once('close', (code) => {
      if (code === 0) resolve(complaints.trim());
      else reject(failure(`exit code ${String(code)}:`));
    });
  });
}
