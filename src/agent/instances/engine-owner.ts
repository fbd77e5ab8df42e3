import { lstat } from 'node:fs/promises';
import { hasCode } from '../../base/core/errors/has-code.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { pause } from '../../base/core/timing.ts';
import type { EngineInstance } from '../../base/engines/engine.ts';
import { chownTree } from '../../base/system/file-tree.ts';
import type { EngineUser } from '../../base/engines/installation/installation.ts';
import {
  findBelow,
  findByArgument,
  sendSignal,
  type ProcessIdentity,
} from '../../base/system/process-identity.ts';
import { isOwned, removeDirectories, type OwnedDirectories } from './instance-directories.ts';

const endMs = 5_000;
const pollMs = 20;

async function ownerOf(directory: string, user: EngineUser): Promise<number> {
  return lstat(directory).then(
    ({ uid }) => uid,
    (error: unknown) => {
      if (hasCode(error, 'ENOENT', 'ENOTDIR')) return user.uid;
      throw error;
    },
  );
}

/**
 * The processes of an instance. They run as the owner of its data, because earlier versions used one user for
 * all engines.
 */
export async function engineProcesses(engine: EngineInstance): Promise<readonly ProcessIdentity[]> {
  return findByArgument(engine.mark, await ownerOf(engine.datadir, engine.user));
}

export async function endOrphans(engine: EngineInstance, owned: OwnedDirectories): Promise<void> {
  // Other engines must not need their disk to stop.
  if (engine.endOrphans !== undefined && (await isOwned(engine.datadir, owned))) await engine.endOrphans();
}

/**
 * Removes the directories of an instance whose process has ended, and whatever it has left running there.
 * @returns directories with its names that it did not create; they and their processes are left alone
 */
export async function removeData(
  engine: EngineInstance,
  owned: OwnedDirectories,
): Promise<readonly string[]> {
  await endOrphans(engine, owned);
  if (engine.beforeRemoval !== undefined && (await isOwned(engine.datadir, owned)))
    await engine.beforeRemoval();
  return removeDirectories(owned);
}

/**
 * Gives the data of a stopped engine to its own user, if an earlier version used another one. Ends all
 * processes of the old user for this instance.
 */
export async function takeOver(engine: EngineInstance): Promise<void> {
  const { user } = engine;
  if (process.getuid?.() !== 0) return;
  for (const directory of engine.directories) {
    const former = await ownerOf(directory, user);
    if (former === user.uid || former === 0) continue;
    await endAll(directory, former);
    await chownTree(directory, former, user);
  }
}

async function endAll(directory: string, uid: number): Promise<void> {
  const deadline = performance.now() + endMs;
  for (let left = findBelow(directory, uid); left.length > 0; left = findBelow(directory, uid)) {
    for (const process of left) sendSignal(process, 'SIGKILL');
    if (performance.now() > deadline)
      throw new KlusterError(
        'instance_start_failed',
        `Processes of an earlier run do not end in ${directory}`,
      );
    await pause(pollMs);
  }
}
