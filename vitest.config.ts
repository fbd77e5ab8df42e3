import { defineConfig } from 'vitest/config';
import { compiledSources } from './test/support/run/compiled-sources.ts';
import { LongestFirst } from './test/support/longest-first.ts';
import { testFolder, withEngines } from './test/support/run/test-folder.ts';
import { announceTestRun } from './test/support/run/test-run.ts';
import { workers } from './test/support/run/workers.ts';

announceTestRun();

/** `npm test` has just compiled the sources. After `npx vitest`, the compiled modules may be older than the sources. */
const isCompiled = process.env['npm_lifecycle_event'] === 'test';
const plugins = isCompiled ? [compiledSources(import.meta.dirname)] : [];

export default defineConfig({
  test: {
    projects: [
      { plugins, ...testFolder('unit', { order: 0, seconds: 30, filesAtOnce: workers, isolate: false }) },
      { plugins, ...testFolder('integration', { ...withEngines, isolate: false }) },
      { plugins, ...testFolder('e2e', withEngines) },
      // `vi.mock` needs the sources.
      testFolder('replaced-modules', withEngines),
    ],
    sequence: { sequencer: LongestFirst },
    reporters: ['default', ['./test/support/summary-reporter.ts', { isInMemory: true }]],
  },
});
