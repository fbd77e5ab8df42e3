import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { enginesDirectory } from '../../../src/base/engines/installation/installation.ts';

/**
 * With `KLUSTER_TEST_MYSQL=8.4.2`, all processes of the run get an engines directory whose only MySQL is this one of
 * the long tests. It consists of links, and is kept between runs.
 */
export function useOtherMysql(): void {
  const version = process.env['KLUSTER_TEST_MYSQL'];
  const engines = enginesDirectory();
  if (version === undefined || engines.includes('engines-with-mysql-')) return;
  const mysql = join(engines, 'test-tools', `mysql-${version}`);
  if (!existsSync(mysql))
    throw new Error(`KLUSTER_TEST_MYSQL names no version that \`npm run test:long\` has fetched: ${mysql}`);
  const digest = createHash('sha256').update(engines).digest('hex').slice(0, 8);
  const directory = join(engines, 'test-tools', `engines-with-mysql-${version}-${digest}`);
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory);
  for (const name of readdirSync(engines).filter((one) => !/^(mysql|\.)/.test(one)))
    symlinkSync(join(engines, name), join(directory, name));
  symlinkSync(mysql, join(directory, 'mysql'));
  process.env['KLUSTER_ENGINES'] = directory;
}
