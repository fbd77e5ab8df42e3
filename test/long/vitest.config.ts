import { defineConfig } from 'vitest/config';
import { LongestFirst } from '../support/longest-first.ts';
import { testFolder, withEngines } from '../support/run/test-folder.ts';
import { announceTestRun } from '../support/run/test-run.ts';

announceTestRun();

/** `npm run test:long`: nothing of this folder is part of `npm test`. */
export default defineConfig({
  test: {
    projects: [testFolder('long', withEngines)],
    sequence: { sequencer: LongestFirst },
    reporters: ['default', './test/support/summary-reporter.ts'],
  },
});
