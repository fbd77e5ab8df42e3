import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { enginesDirectory } from '../../src/base/engines/installation/installation.ts';
import { whileLocked } from '../../src/control/setup/setup-lock.ts';

/**
 * Installs a tool outside of the project, which does not depend on it. `test:all` can run two suites that need it at once.
 * @returns its directory, which `install` must create
 */
export async function installTool(
  name: string,
  install: (directory: string) => Promise<void>,
): Promise<string> {
  const directory = join(enginesDirectory(), 'test-tools', name);
  await mkdir(dirname(directory), { recursive: true });
  await whileLocked(`${directory}.lock`, () => install(directory));
  return directory;
}
