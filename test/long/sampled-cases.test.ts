import { join } from 'node:path';

/** All SQL cases of which `npm test` runs a sample. */
process.env['KLUSTER_TEST_CASES'] = join(import.meta.dirname, '../cases');
await import('../integration/compute/cases.test.ts');
