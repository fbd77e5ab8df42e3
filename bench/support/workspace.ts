import { chmod, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { removeSockets } from '../../test/support/end-engines.ts';
import { endProcess, leftProcesses } from '../../test/support/leftovers.ts';
import { configureLoopback } from '../../test/support/loopback.ts';

const stopSignals = ['SIGINT', 'SIGTERM'] as const;

/** The directories of all runs begin with this. */
export const workspacePrefix = (): string => join(tmpdir(), 'kb-');

/**
 * Runs a benchmark in a separate directory with separate loopback addresses. Afterwards, also after a failure
 * or interruption, all processes that use the directory are ended, directory and addresses are deleted, and
 * `last` runs. After an interruption, `work` must start nothing new: its signal is aborted.
 */
export async function withWorkspace<T>(
  addresses: readonly string[],
  work: (directory: string, interruption: AbortSignal) => Promise<T>,
  last: () => Promise<void> = () => Promise.resolve(),
): Promise<T> {
  const directory = await mkdtemp(workspacePrefix());
  // Engines run as another user and need access.
  await chmod(directory, 0o755);
  let unconfigure = (): Promise<void> => Promise.resolve();
  const removeAll = async (): Promise<void> => {
    await endAll(directory);
    // Each benchmark has its instances in other places.
    for (const entry of await readdir(directory, { recursive: true, withFileTypes: true }))
      if (entry.isDirectory()) await removeSockets(join(entry.parentPath, entry.name));
    await rm(directory, { recursive: true, force: true, maxRetries: 5, retryDelay: 100 });
    await unconfigure();
    await last();
  };
  let cleaned: Promise<void> | undefined;
  // After an interruption, `work` fails too.
  const clean = (): Promise<void> => (cleaned ??= removeAll());
  const interruption = new AbortController();
  const interrupted = (): void => {
    interruption.abort();
    process.exitCode = 130;
    void clean().finally(() => process.exit());
  };
  for (const name of stopSignals) process.once(name, interrupted);
  try {
    unconfigure = await configureLoopback(addresses);
    return await work(directory, interruption.signal);
  } finally {
    for (const name of stopSignals) process.removeListener(name, interrupted);
    await clean();
  }
}

/** Ends all processes that use the directory, also those that others of them have started again meanwhile. */
export async function endAll(directory: string): Promise<void> {
  const processes = () => leftProcesses({ id: directory, directory }, 0);
  for (let left = await processes(); left.length > 0; left = await processes())
    for (const process of left) await endProcess(process);
}
