import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import { notMeasured } from '../../bench/page/result.ts';
import { packageRoot } from '../../src/base/system/package-root.ts';

const run = promisify(execFile);
const program = join(packageRoot(), 'dist', 'bench', 'main.js');

export const longestBenchMs = 15 * 60_000;

/** Runs a benchmark without compiling first. */
export const runBench = (...args: readonly string[]): Promise<{ stdout: string; stderr: string }> =>
  run(process.execPath, [program, ...args], { timeout: longestBenchMs - 10_000 });

/** The results of a benchmark, from the JSON in its last line. */
export async function benchFigures(name: string): Promise<unknown> {
  const { stdout, stderr } = await runBench(name, '--quick', '--rounds', '1');
  // Its table for docs/reference/benchmarks.md.
  expect(stderr).toContain(`npm run bench -- ${name}`);
  expect(stderr).not.toContain(notMeasured);
  return JSON.parse(stdout.trim().split('\n').at(-1) ?? '');
}

export const positive: unknown = expect.toSatisfy((value) => typeof value === 'number' && value > 0);
export const few: unknown = expect.toSatisfy((value) => typeof value === 'number' && value < 10);
