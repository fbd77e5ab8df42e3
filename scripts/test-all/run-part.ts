import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, open, readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { hasCode } from '../../src/base/core/errors/has-code.ts';
import { whenAborted } from '../../src/base/core/timing.ts';
import { workerVariable } from '../../test/support/run/workers.ts';
import type { Part } from './parts.ts';
import type { Result } from './results.ts';

const deadlineMs = 6 * 3_600_000;
/** For ending its servers and removing their files. */
const graceMs = 60_000;

interface Run {
  readonly worker: number;
  readonly log: string;
  readonly signal: AbortSignal;
}

/** A variable that shortens a test, or names another build, would record a pass that the sources have not earned. */
const inherited = (): NodeJS.ProcessEnv =>
  Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('KLUSTER_TEST_')));

function signalGroup(pid: number | undefined, signal: NodeJS.Signals): void {
  try {
    if (pid !== undefined) process.kill(-pid, signal);
  } catch (error) {
    if (!hasCode(error, 'ESRCH')) throw error;
  }
}

/** Runs a part in a process group of its own, which is interrupted like a command in a terminal. */
export async function runPart(part: Part, { worker, log, signal }: Run): Promise<Omit<Result, 'sources'>> {
  await mkdir(dirname(log), { recursive: true });
  const file = await open(log, 'w');
  const began = performance.now();
  const shared = { npm_lifecycle_event: 'test:long', [workerVariable]: String(worker) };
  // If this process is killed, the part must not go on beside the next run.
  const child = spawn('setpriv', ['--pdeathsig', 'INT', process.execPath, ...part.command], {
    stdio: ['ignore', file.fd, file.fd],
    detached: true,
    env: { ...inherited(), ...part.environment, NO_COLOR: '1', ...(!part.isExclusive && shared) },
  });
  let killing: NodeJS.Timeout | undefined;
  const interrupt = (): void => {
    signalGroup(child.pid, 'SIGINT');
    killing ??= setTimeout(() => signalGroup(child.pid, 'SIGKILL'), graceMs);
  };
  const deadline = setTimeout(interrupt, deadlineMs);
  const stopListening = whenAborted(signal, interrupt);
  try {
    await once(child, 'exit');
  } finally {
    stopListening();
    for (const timer of [deadline, killing]) clearTimeout(timer);
    await file.close();
  }
  return {
    part: part.name,
    passed: child.exitCode === 0 && killing === undefined,
    seconds: Math.round((performance.now() - began) / 1000),
    summary: (await readFile(log, 'utf8')).match(/^\d+ passed, \d+ failed.*$/gm)?.at(-1) ?? '',
  };
}
