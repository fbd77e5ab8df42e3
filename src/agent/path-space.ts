import { stat, statfs } from 'node:fs/promises';
import type { PathSpace } from '../base/core/agent-protocol.ts';
import { makeBaseDirectory } from '../base/system/file-tree.ts';

const mebibyte = 1024 * 1024;
/** BTRFS_SUPER_MAGIC of statfs(2). Its subvolumes share their space, but each has a device number of its own. */
const btrfs = 0x9123683e;

/** Disk space of the path's file system. `available` is the free space for an unprivileged process. */
export async function pathSpace(path: string): Promise<PathSpace> {
  const { blocks, bfree, bavail, bsize, type } = await statfs(path);
  const megabytes = (count: number): number => Math.floor((count * bsize) / mebibyte);
  return {
    path,
    totalMb: megabytes(blocks),
    usedMb: megabytes(blocks - bfree),
    availableMb: megabytes(bavail),
    ...(type !== btrfs && { fileSystem: String((await stat(path, { bigint: true })).dev) }),
  };
}

/** Leaves out missing and broken directories: one must not stop the repair of its node, or the checks of the others. */
export async function existingPathSpaces(paths: readonly string[]): Promise<readonly PathSpace[]> {
  const spaces = await Promise.allSettled([...new Set(paths)].map((path) => pathSpace(path)));
  return spaces.flatMap((space) => (space.status === 'fulfilled' ? [space.value] : []));
}

/** Like `pathSpace` for several paths, which are created if missing. */
export async function preparedPathSpaces(paths: readonly string[]): Promise<readonly PathSpace[]> {
  for (const path of paths) await makeBaseDirectory(path);
  return Promise.all(paths.map((path) => pathSpace(path)));
}
