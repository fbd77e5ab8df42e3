import { join } from 'node:path';
import { defineConfig } from 'vitest/config';
import { compiledSources } from '../support/run/compiled-sources.ts';
import { LongestFirst } from '../support/longest-first.ts';
import { testFolder, withEngines } from '../support/run/test-folder.ts';
import { announceTestRun } from '../support/run/test-run.ts';

announceTestRun();

/** After `npx vitest`, the compiled modules may be older than the sources. */
const isCompiled = process.env['npm_lifecycle_event'] === 'test:long';
const plugins = isCompiled ? [compiledSources(join(import.meta.dirname, '..', '..'))] : [];

/** `npm run test:long`: nothing of this folder is part of `npm test`. */
export default defineConfig({
  test: {
    projects: [{ plugins, ...testFolder('long', withEngines) }],
    sequence: { sequencer: LongestFirst },
    reporters: ['default', './test/support/summary-reporter.ts'],
  },
});
