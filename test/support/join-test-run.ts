import { chmodSync, mkdirSync } from 'node:fs';
import * as fc from 'fast-check';
import { afterAll } from 'vitest';
import { cleanUpAfterFile } from './run/after-file.ts';
import { currentTestRun, markerVariable } from './run/test-run.ts';

// Registered before the hooks of every test file, so it runs after them.
afterAll(cleanUpAfterFile);

fc.configureGlobal({ seed: Number(process.env['KLUSTER_TEST_SEED'] ?? '1') });

/** Setup file of every worker. All processes and temporary files of the tests are assigned to this run. */
const run = currentTestRun();
mkdirSync(run.directory, { recursive: true });
// Like /tmp itself, because engines run as another user and create temporary files here.
chmodSync(run.directory, 0o1777);
if (process.env[markerVariable] !== run.id) {
  // If the main process was killed, nobody would read the results or clean up.
  process.once('disconnect', () => process.exit(1));
}
process.env[markerVariable] = run.id;
process.env['TMPDIR'] = run.directory;
// npm would leave its cache there.
process.env['NODE_DISABLE_COMPILE_CACHE'] = '1';
