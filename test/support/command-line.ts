import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { packageRoot } from '../../src/base/system/package-root.ts';
import type { StatusJson } from '../../src/base/core/api/rest-types.ts';

const program = join(packageRoot(), 'bin', 'kluster');

interface Outcome {
  readonly exitCode: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs `bin/kluster` with a home. `killWhen`: kills the process when stderr matches. */
export function kluster(home: string, words: readonly string[], killWhen?: RegExp): Promise<Outcome> {
  return new Promise((resolve, reject) => {
    const child = spawn(process.execPath, [program, ...words], {
      env: { ...process.env, KLUSTER_HOME: home },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let stdout = '';
    let stderr = '';
    // A character can span two chunks.
    child.stdout.setEncoding('utf8').on('data', (chunk: string) => (stdout += chunk));
    child.stderr.setEncoding('utf8').on('data', (chunk: string) => {
      stderr += chunk;
      if (killWhen?.test(stderr) === true) child.kill('SIGKILL');
    });
    child.once('error', reject);
    child.once('close', (exitCode) => resolve({ exitCode, stdout, stderr }));
  });
}

export async function succeeds(home: string, ...words: readonly string[]): Promise<string> {
  const outcome = await kluster(home, words);
  if (outcome.exitCode !== 0) {
    throw new Error(`kluster ${words.join(' ')} exited with ${String(outcome.exitCode)}: ${outcome.stderr}`);
  }
  return outcome.stdout;
}

export async function status(home: string): Promise<StatusJson> {
  return JSON.parse(await succeeds(home, 'status', '--json')) as StatusJson;
}
