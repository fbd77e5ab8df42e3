import { randomUUID } from 'node:crypto';
import { lstat, open, rename, rm, type FileHandle } from 'node:fs/promises';
import { unlessMissing } from '../core/errors/has-code.ts';
import type { EngineUser } from './engine-user.ts';
import { atEntry } from './held-directory.ts';
import { chownFile } from './plain-file.ts';

/** Owner and mode of the existing file; for a new file this process and mode 0600. */
async function ownership(path: string): Promise<{ uid: number; gid: number; mode: number } | null> {
  const found = await unlessMissing(lstat(path));
  return found === undefined ? null : { uid: found.uid, gid: found.gid, mode: found.mode & 0o777 };
}

/**
 * Replaces a file atomically: after a crash it has either its old or its new content. The new content is
 * flushed to disk.
 * @param content or a function that writes it into an empty file
 */
export async function replaceFile(
  path: string,
  content: string | Uint8Array | ((file: FileHandle) => Promise<void>),
  owner?: Pick<EngineUser, 'uid' | 'gid'>,
): Promise<void> {
  await atEntry(path, async (entry, directory) => {
    const before = await ownership(entry);
    const temporary = `${entry}.${randomUUID()}.tmp`;
    try {
      const file = await open(temporary, 'wx', before?.mode ?? 0o600);
      try {
        await (typeof content === 'function' ? content(file) : file.writeFile(content));
        await file.sync();
        const owned = owner ?? before;
        if (owned !== null) await chownFile(file, owned);
      } finally {
        await file.close();
      }
      await rename(temporary, entry);
    } catch (error) {
      await rm(temporary, { force: true });
      throw error;
    }
    await directory.handle.sync();
  });
}
