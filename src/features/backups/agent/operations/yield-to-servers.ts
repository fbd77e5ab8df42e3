import { lowerPriority } from '../../../../base/system/low-priority.ts';

const mebibyte = 1024 * 1024;
/** A smaller image would only end later, without a gain for applications. */
export const smallestYieldingBytes = 256 * mebibyte;
/** On a fully used machine, only about 20 MB are stored per second then. A larger image could take longer than a night. */
const largestBytes = 256 * 1024 * mebibyte;
/** Storing then gets a few percent of a busy processor. */
const furtherSteps = 8;

/**
 * Lets a process that already has a low priority leave nearly all of a busy processor to the servers, if the size of its
 * image allows this. Only root can undo it.
 */
export function yieldToServers(pid: number, imageBytes: number): void {
  if (imageBytes >= smallestYieldingBytes && imageBytes <= largestBytes) lowerPriority(pid, furtherSteps);
}
