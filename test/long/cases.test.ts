import { join } from 'node:path';

/** The SQL cases for which `npm test` has no time. */
process.env['KLUSTER_TEST_CASES'] = join(import.meta.dirname, 'cases');
await import('../integration/compute/cases.test.ts');
