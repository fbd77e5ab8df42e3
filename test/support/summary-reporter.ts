import type { Reporter, SerializedError, TestModule, TestSpecification } from 'vitest/node';
import { removeLeftovers } from './leftovers.ts';
import { removeWhenInterrupted } from './run/interrupted-run.ts';
import { recordDurations } from './longest-first.ts';
import { keepInMemory } from './run/run-in-memory.ts';
import { abandonedRuns, currentTestRun } from './run/test-run.ts';

interface Counts {
  passed: number;
  failed: number;
  skipped: number;
}

/** In ms; time for stopped engines to end. */
const stopGraceMs = 2000;

/**
 * Prints `N passed, N failed` (and `, N skipped`) as the last line of a run. Processes and files that tests
 * have left count as failures; they are printed and removed.
 */
export default class SummaryReporter implements Reporter {
  readonly #isInMemory: boolean;
  #ended: () => void = () => undefined;

  constructor({ isInMemory = false }: { readonly isInMemory?: boolean } = {}) {
    this.#isInMemory = isInMemory;
  }

  async onTestRunStart(specifications: readonly TestSpecification[]): Promise<void> {
    const ofVitest = new Set(specifications.map(({ project }) => project.tmpDir));
    this.#ended = removeWhenInterrupted(currentTestRun(), ofVitest);
    if (this.#isInMemory) await keepInMemory(currentTestRun());
    for (const run of await abandonedRuns()) {
      const left = await removeLeftovers(run, 0);
      process.stderr.write(`removed ${run.directory}, which a run that was killed had left`);
      process.stderr.write(left.length === 0 ? '\n' : `, with ${String(left.length)} processes and files\n`);
    }
  }

  async onTestRunEnd(modules: readonly TestModule[], errors: readonly SerializedError[]): Promise<void> {
    if (process.env['KLUSTER_TEST_DURATIONS'] === 'record') recordDurations(process.cwd(), modules);
    const counts = countTests(modules);
    counts.failed += errors.length;
    const left = await removeLeftovers(currentTestRun(), stopGraceMs);
    this.#ended();
    for (const what of left) process.stderr.write(`tests left behind: ${what}\n`);
    counts.failed += left.length;
    if (counts.failed > 0) process.exitCode = 1;
    const skipped = counts.skipped === 0 ? '' : `, ${counts.skipped} skipped`;
    process.stdout.write(`\n${counts.passed} passed, ${counts.failed} failed${skipped}\n`);
  }
}

function countTests(modules: readonly TestModule[]): Counts {
  const counts: Counts = { passed: 0, failed: 0, skipped: 0 };
  for (const module of modules) {
    const failedBefore = counts.failed;
    for (const test of module.children.allTests()) {
      const { state } = test.result();
      if (state === 'passed') counts.passed += 1;
      else if (state === 'failed') counts.failed += 1;
      else counts.skipped += 1;
    }
    // A file that cannot be loaded, or a failed hook, counts as a failure even without a failed test.
    if (!module.ok() && counts.failed === failedBefore) counts.failed += 1;
  }
  return counts;
}
