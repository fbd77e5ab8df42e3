import { join } from 'node:path';
import { lockFile, type FileLock } from '../../../base/system/file-lock.ts';
import type { Home } from '../../manager/home.ts';

/** Lets only one `kluster up` or `kluster down` at a time change a home. Others wait. */
export function lockHome(home: Home, signal: AbortSignal): Promise<FileLock> {
  return lockFile(join(home.runDirectory, 'command.lock'), signal);
}
