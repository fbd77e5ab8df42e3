import { spawn } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { TestRun } from './test-run.ts';

/** The compiled file, because Node.js alone cannot run the sources. */
const program = join('dist', 'test', 'support', 'remove-run.js');

/**
 * When a signal interrupts vitest, it ends at once, but engines would continue. So another process cleans up
 * when this one ends; `ofVitest` are vitest's own directories.
 * @returns a function to call at the normal end of the run
 */
export function removeWhenInterrupted(run: TestRun, ofVitest: ReadonlySet<string>): () => void {
  const remove = (): void => {
    for (const directory of ofVitest) rmSync(directory, { recursive: true, force: true });
    if (!existsSync(program)) return;
    const options = { detached: true, stdio: 'ignore' } as const;
    spawn(process.execPath, [program, run.id, run.directory], options).unref();
  };
  process.once('exit', remove);
  return () => process.off('exit', remove);
}
