import { spawn } from 'node:child_process';
import { once } from 'node:events';

/** The excluded test creates its cluster with an agent, which chooses its PostgreSQL itself. */
const allTests = ['integration/compute', '--exclude=**/atomic-commit.test.ts'];

/** @returns whether the tests have passed; without filters, all tests of the extension */
export async function runExtensionTests(
  filters: readonly string[],
  environment: Readonly<Record<string, string>>,
): Promise<boolean> {
  const args = ['node_modules/vitest/vitest.mjs', 'run', ...(filters.length === 0 ? allTests : filters)];
  const child = spawn(process.execPath, args, {
    stdio: 'inherit',
    // Like `npm test`, this run follows a build, so it can load the compiled modules.
    env: { ...process.env, npm_lifecycle_event: 'test', ...environment },
  });
  await once(child, 'exit');
  return child.exitCode === 0;
}
