import { newestPostgres, oldestPostgres } from '../../src/base/engines/installation/postgres-installation.ts';
import { postgresOfTests } from '../setup/newer-postgres.ts';
import { runExtensionTests } from './extension-tests.ts';

/** `npm run test:postgres -- <major version> [filter…]`: the tests of the extension on another PostgreSQL of Debian. */

const [version, ...filters] = process.argv.slice(2);
const major = Number(version);
if (Number.isInteger(major) && major >= oldestPostgres && major <= newestPostgres) {
  const { directory } = await postgresOfTests(major);
  process.exitCode = (await runExtensionTests(filters, { KLUSTER_TEST_POSTGRES: directory })) ? 0 : 1;
} else {
  console.error(`Name a major version of PostgreSQL, such as: npm run test:postgres -- ${newestPostgres}`);
  process.exitCode = 2;
}
