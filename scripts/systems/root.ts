import { resolve } from 'node:path';
import { runOrFail } from '../../src/control/setup/run-program.ts';

const deadlineMs = 60 * 60_000;

/**
 * Runs programs in sequence in the checkout inside a root file system, with separate processes and mounts.
 * Processes that they leave are killed at the end. Without `network` there is only the loopback device.
 * @returns their output
 * @throws SetupError
 */
export async function inRoot(
  root: string,
  { network }: { readonly network: boolean },
  commands: readonly (readonly string[])[],
): Promise<string> {
  const namespaces = ['--mount', '--pid', '--fork', '--kill-child', ...(network ? [] : ['--net'])];
  const enter = resolve('dist/scripts/systems/enter.js');
  return runOrFail(
    ['unshare', ...namespaces, process.execPath, enter, root, JSON.stringify(commands)],
    'The output tells what is missing on that system.',
    { deadlineMs },
  );
}
