import { lstat } from 'node:fs/promises';
import { dirname } from 'node:path';

/** Bits of the mode of a file. */
export const othersMayWrite = 0o022;
const sticky = 0o1000;

/** May other users than the owner replace the entries of a directory with this mode? */
export const othersMayReplace = (mode: number): boolean =>
  (mode & othersMayWrite) !== 0 && (mode & sticky) === 0;

/**
 * Searches a path and the directories above it for one that a user other than root and the own one can change. This user
 * could replace what is at the path. The path must not have symbolic links.
 */
export async function foreignWriter(path: string): Promise<string | undefined> {
  for (let above = path; ; above = dirname(above)) {
    const { uid, mode } = await lstat(above);
    if (othersMayReplace(mode) || (uid !== 0 && uid !== process.getuid?.())) return above;
    if (above === dirname(above)) return undefined;
  }
}
