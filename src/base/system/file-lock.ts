import { readFile, rename, rm, writeFile } from 'node:fs/promises';
import { hasCode, unlessMissing } from '../core/errors/has-code.ts';
import { sleep } from '../core/timing.ts';
import { identityOf, isAlive, type ProcessIdentity } from './process-identity.ts';

/** A lock between processes of one machine. It is released when its process ends. */
export interface FileLock {
  release(): Promise<void>;
}

const pollMs = 50;

function ownIdentity(): ProcessIdentity {
  const identity = identityOf(process.pid);
  if (identity === null) throw new Error('this process is not in /proc: is it mounted?');
  return identity;
}

function parseOwner(text: string): ProcessIdentity | null {
  const match = /^(\d+) (\d+)\n$/.exec(text);
  return match === null ? null : { pid: Number(match[1]), startTime: Number(match[2]) };
}

async function readOwner(path: string): Promise<string | null> {
  return (await unlessMissing(readFile(path, 'utf8'))) ?? null;
}

/** Takes the lock if it is free; otherwise returns its owner. */
async function tryLock(path: string): Promise<FileLock | ProcessIdentity | null> {
  const own = ownIdentity();
  try {
    await writeFile(path, `${String(own.pid)} ${String(own.startTime)}\n`, { flag: 'wx', mode: 0o600 });
    return { release: () => rm(path, { force: true }) };
  } catch (error) {
    if (!hasCode(error, 'EEXIST')) throw error;
  }
  const text = await readOwner(path);
  return text === null ? null : parseOwner(text);
}

/**
 * Removes the lock of a dead owner. It is renamed first, because only one of several processes can succeed
 * with that.
 */
async function breakLock(path: string, deadOwner: ProcessIdentity | null): Promise<void> {
  const aside = `${path}.broken-${String(process.pid)}`;
  const text = await readOwner(path);
  const owner = text === null ? null : parseOwner(text);
  if (owner?.pid !== deadOwner?.pid || owner?.startTime !== deadOwner?.startTime) return;
  await unlessMissing(rename(path, aside));
  await rm(aside, { force: true });
}

/**
 * Waits for the lock until the signal is aborted. A lock file without an owner is ignored after half a
 * second; before that, another process may still be writing it.
 */
export async function lockFile(path: string, signal: AbortSignal): Promise<FileLock> {
  let nameless = 0;
  for (;;) {
    const answer = await tryLock(path);
    if (answer !== null && 'release' in answer) return answer;
    nameless = answer === null ? nameless + 1 : 0;
    if (answer === null ? nameless * pollMs > 500 : !isAlive(answer)) await breakLock(path, answer);
    await sleep(pollMs, signal);
  }
}
