import { execFile } from 'node:child_process';
import { mkdir } from 'node:fs/promises';
import { promisify } from 'node:util';
import { errorText } from '../../../src/base/core/errors/kluster-error.ts';
import type { TestRun } from './test-run.ts';
import { bytesOfWorker, workers } from './workers.ts';

/** In bytes; the files of a run need less than a third of it, and its servers as much again. */
const neededMemory = workers * bytesOfWorker;
const size = `${String(4 * workers)}g`;

/**
 * Mounts a file system in memory on the directory of a run, unless memory is short or TMPDIR names a place. On a disk, servers
 * wait at each commit, and for the copy of their template. Tests kill processes and not the kernel, so flushes prove nothing
 * for them. `removeLeftovers` unmounts it.
 */
export async function keepInMemory({ directory }: TestRun): Promise<void> {
  if (process.env['TMPDIR'] !== undefined || process.availableMemory() < neededMemory) return;
  await mkdir(directory, { recursive: true });
  try {
    await promisify(execFile)('mount', ['-t', 'tmpfs', '-o', `size=${size},mode=1777`, 'tmpfs', directory]);
  } catch (error) {
    process.stderr.write(`the files of the tests are on the disk: ${errorText(error).trim()}\n`);
  }
}
