import {
  accessSync,
  constants,
  existsSync,
  mkdirSync,
  readFileSync,
  rmdirSync,
  writeFileSync,
} from 'node:fs';
import { hasCode } from '../../base/core/errors/has-code.ts';
import { pause } from '../../base/core/timing.ts';

/**
 * Synchronous on purpose: the files are in memory, and a new process must be in its group before it forks.
 */
export const readControl = (path: string): string => readFileSync(path, 'utf8').trim();

export function writeControl(path: string, value: string): void {
  writeFileSync(path, value);
}

export function makeGroup(path: string): void {
  mkdirSync(path, { recursive: true });
}

export function removeGroup(path: string): void {
  if (existsSync(path)) rmdirSync(path);
}

export function isWritable(path: string): boolean {
  try {
    accessSync(path, constants.W_OK);
    return true;
  } catch (error) {
    if (error instanceof Error && 'code' in error) return false;
    throw error;
  }
}

/**
 * Retries while the kernel answers EBUSY. An ended process leaves its group shortly after its parent is
 * informed.
 */
export async function whenNotBusy(work: () => void): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      work();
      return;
    } catch (error) {
      if (!hasCode(error, 'EBUSY') || attempt === 20) throw error;
    }
    await pause(25);
  }
}
