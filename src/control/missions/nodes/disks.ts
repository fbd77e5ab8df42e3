import type { PathSpace } from '../../../base/core/agent-protocol.ts';

/** The innermost of a machine's directories that has the file. */
export const diskOf = (paths: readonly PathSpace[], file: string): PathSpace | undefined =>
  paths
    .toSorted((one, other) => other.path.length - one.path.length)
    .find(({ path }) => file.startsWith(`${path}/`));

/** In MiB; servers write while an agent measures its directories. */
const driftMb = 2;

/**
 * Whether two directories in one reply of an agent share their free space. If the agent names no file systems, the sizes
 * decide: two disks rarely have the same size and the same use.
 */
export function isSameDisk(one: PathSpace, other: PathSpace): boolean {
  if (one.fileSystem !== undefined || other.fileSystem !== undefined)
    return one.fileSystem === other.fileSystem;
  return one.totalMb === other.totalMb && Math.abs(one.usedMb - other.usedMb) <= driftMb;
}
