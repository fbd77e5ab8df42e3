import type { PathSpace } from '../agent-protocol.ts';

/** The innermost of a machine's directories that has the file. */
export const diskOf = <Directory extends Pick<PathSpace, 'path'>>(
  paths: readonly Directory[],
  file: string,
): Directory | undefined =>
  paths
    .toSorted((one, other) => other.path.length - one.path.length)
    .find(({ path }) => file.startsWith(path.endsWith('/') ? path : `${path}/`));

/** In MiB; servers write while an agent measures its directories. */
const driftMb = 2;

/**
 * Whether two directories in one reply of an agent share their free space. If the agent names no file systems, the sizes
 * decide: two disks rarely have the same size and the same use.
 */
export function isSameDisk(one: PathSpace, other: PathSpace): boolean {
  if (one.fileSystem !== other.fileSystem) return false;
  const isAlike = (size: 'totalMb' | 'usedMb'): boolean => Math.abs(one[size] - other[size]) <= driftMb;
  // A directory with a project quota shows the quota as its size.
  return isAlike('totalMb') && (one.fileSystem !== undefined || isAlike('usedMb'));
}

/** The directories of one reply of an agent, grouped by their disks. */
export function byDisk(paths: readonly PathSpace[]): readonly (readonly [PathSpace, ...PathSpace[]])[] {
  const disks: [PathSpace, ...PathSpace[]][] = [];
  for (const space of paths) {
    const disk = disks.find(([first]) => isSameDisk(first, space));
    if (disk === undefined) disks.push([space]);
    else disk.push(space);
  }
  return disks;
}
