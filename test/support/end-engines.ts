import { existsSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { directoriesOutside, socketDirectory } from '../../src/base/system/socket-path.ts';
import { endProcess, leftProcesses } from './leftovers.ts';

/**
 * Engines continue when their agent ends, so tests must end them, and delete their files outside of the test
 * directory.
 */
export async function endEngines(
  directory: string,
  machines: readonly { readonly dataDirectory: string }[],
): Promise<void> {
  for (const left of await leftProcesses({ id: directory, directory }, 0)) await endProcess(left);
  for (const { dataDirectory } of machines.filter((machine) => existsSync(machine.dataDirectory))) {
    for (const name of await readdir(dataDirectory)) await removeSockets(join(dataDirectory, name));
  }
}

/** An instance with a long path has them outside of its directory. */
export async function removeSockets(home: string): Promise<void> {
  for (const outside of directoriesOutside(home, socketDirectory(home)))
    await rm(outside, { recursive: true, force: true });
}
