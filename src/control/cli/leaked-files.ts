import { hasCode } from '../../base/core/errors/has-code.ts';

/**
 * Node.js ends a process when the garbage collector finds a file that was left open. Such a leak happens after another error,
 * for example on a full disk, when the server is needed most. The file is closed by then, so the server only logs it.
 */
export function surviveLeakedFiles(): void {
  process.on('uncaughtException', (error) => {
    console.error(error);
    const isLeak = hasCode(error, 'ERR_INVALID_STATE') && error.message.includes('during garbage collection');
    if (!isLeak) process.exit(1);
  });
}
