import { constants } from 'node:fs';
import { open, rename, unlink, type FileHandle } from 'node:fs/promises';
import { hasCode, unlessMissing } from '../core/errors/has-code.ts';
import type { EngineUser } from './engine-user.ts';
import { atEntry, type HeldDirectory } from './held-directory.ts';

const { O_APPEND, O_CREAT, O_EXCL, O_NOFOLLOW, O_NONBLOCK, O_RDONLY, O_WRONLY } = constants;
const logMode = 0o640;
const logAttempts = 3;
const copiedAtOnce = 256 * 1024;
/** Larger than any settings file of an engine. */
const longestText = 16 * 1024 * 1024;

/** Makes the engine user the owner of a new file. */
export async function chownFile(handle: FileHandle, user: Pick<EngineUser, 'uid' | 'gid'>): Promise<void> {
  if (process.getuid?.() === 0) await handle.chown(user.uid, user.gid);
}

/**
 * Opens a file in a directory of the engine user. Refuses symbolic links, pipes, which could block the
 * reader, and hard links to files of other users.
 */
async function openPlain(
  entry: string,
  directory: HeldDirectory,
  flags: number = O_RDONLY,
): Promise<FileHandle> {
  // Without O_NONBLOCK, a pipe without a writer would block a thread of this process forever.
  const file = await open(entry, flags | O_NOFOLLOW | O_NONBLOCK);
  const [found, holder] = await closedIfFailing(file, Promise.all([file.stat(), directory.handle.stat()]));
  if (found.isFile() && (found.nlink === 1 || found.uid === holder.uid)) return file;
  await file.close();
  throw new Error(`${entry} is not a file of its directory's owner`);
}

function closedIfFailing<Result>(file: FileHandle, work: Promise<Result>): Promise<Result> {
  return work.catch(async (error: unknown) => {
    await file.close();
    throw error;
  });
}

/** Opens a file for reading; null if it does not exist. The caller closes it. */
export async function openPlainFile(path: string): Promise<FileHandle | null> {
  try {
    return await atEntry(path, openPlain);
  } catch (error) {
    if (hasCode(error, 'ENOENT', 'ENOTDIR')) return null;
    throw error;
  }
}

/** Runs `work` with an open file; null if the file does not exist. */
export async function withPlainFile<Result>(
  path: string,
  work: (file: FileHandle) => Promise<Result>,
  flags = O_RDONLY,
): Promise<Result | null> {
  try {
    return await atEntry(path, async (entry, directory) => {
      const file = await openPlain(entry, directory, flags);
      try {
        return await work(file);
      } finally {
        await file.close();
      }
    });
  } catch (error) {
    if (hasCode(error, 'ENOENT', 'ENOTDIR')) return null;
    throw error;
  }
}

/** Appends bytes of one file to another one, up to `end` (default: the end of the file). */
export async function copyBytes(
  from: FileHandle,
  to: FileHandle,
  { start = 0, end = Number.MAX_SAFE_INTEGER }: { readonly start?: number; readonly end?: number } = {},
): Promise<void> {
  const buffer = Buffer.alloc(copiedAtOnce);
  for (let position = start; position < end;) {
    const { bytesRead } = await from.read(buffer, 0, Math.min(copiedAtOnce, end - position), position);
    if (bytesRead === 0) return;
    // Unlike write(), this always writes everything.
    await to.appendFile(buffer.subarray(0, bytesRead));
    position += bytesRead;
  }
}

/** Returns fewer bytes at the end of the file. */
export async function readPart(file: FileHandle, offset: number, length: number): Promise<Buffer> {
  const buffer = Buffer.alloc(length);
  let filled = 0;
  while (filled < length) {
    const { bytesRead } = await file.read(buffer, filled, length - filled, offset + filled);
    if (bytesRead === 0) break;
    filled += bytesRead;
  }
  return buffer.subarray(0, filled);
}

/** The text of a file; null if it does not exist. */
export async function readPlainFile(path: string): Promise<string | null> {
  return withPlainFile(path, async (file) => {
    const { size } = await file.stat();
    if (size > longestText)
      throw new Error(`${path} has ${String(size)} bytes, which is too much to be read`);
    return file.readFile('utf8');
  });
}

/** Deletes files; missing ones are ignored. */
export async function removeFiles(paths: readonly string[]): Promise<void> {
  for (const path of paths) {
    await unlessMissing(atEntry(path, unlink));
  }
}

export async function moveFile(from: string, to: string): Promise<void> {
  await atEntry(from, (source) => atEntry(to, (target) => rename(source, target)));
}

/**
 * Opens the log of an engine for appending. If its path is not a normal file of the engine user, it is
 * deleted first.
 */
export async function openLog(path: string, user: Pick<EngineUser, 'uid' | 'gid'>): Promise<FileHandle> {
  return atEntry(path, async (entry) => {
    for (let attempt = 1; ; attempt += 1) {
      const log = (await madeLog(entry, user)) ?? (await existingLog(entry, user));
      if (log !== null) return log;
      if (attempt === logAttempts) throw new Error(`${entry} is replaced again and again`);
      await unlink(entry);
    }
  });
}

async function madeLog(entry: string, user: Pick<EngineUser, 'uid' | 'gid'>): Promise<FileHandle | null> {
  try {
    const log = await open(entry, O_WRONLY | O_APPEND | O_CREAT | O_EXCL, logMode);
    await closedIfFailing(log, chownFile(log, user));
    return log;
  } catch (error) {
    if (hasCode(error, 'EEXIST')) return null;
    throw error;
  }
}

async function existingLog(entry: string, user: Pick<EngineUser, 'uid' | 'gid'>): Promise<FileHandle | null> {
  try {
    const log = await open(entry, O_WRONLY | O_APPEND | O_NOFOLLOW | O_NONBLOCK);
    const found = await closedIfFailing(log, log.stat());
    if (found.isFile() && found.uid === user.uid) return log;
    await log.close();
  } catch (error) {
    // A symbolic link, a pipe without a reader, or a socket.
    if (!hasCode(error, 'ELOOP', 'ENXIO')) throw error;
  }
  return null;
}
