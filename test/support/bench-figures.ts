import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import { packageRoot } from '../../src/system/package-root.ts';

const run = promisify(execFile);
const program = join(packageRoot(), 'dist', 'bench', 'main.js');

/**
 * Runs a benchmark without compiling first.
 * @returns its output
 */
export async function runBench(...args: readonly string[]): Promise<string> {
  const { stdout } = await run(process.execPath, [program, ...args], { timeout: 230_000 });
  return stdout;
}

/** The results of a benchmark, from the JSON in its last line. */
export async function benchFigures(name: string): Promise<unknown> {
  const stdout = await runBench(name, '--quick', '--rounds', '1');
  return JSON.parse(stdout.trim().split('\n').at(-1) ?? '');
}

export const positive: unknown = expect.toSatisfy((value) => typeof value === 'number' && value > 0);
export const few: unknown = expect.toSatisfy((value) => typeof value === 'number' && value < 10);
