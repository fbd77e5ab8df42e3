import { lstat, mkdir, open, readdir, realpath, rm, rmdir, type FileHandle } from 'node:fs/promises';
import { basename, dirname, join, relative } from 'node:path';
import { alignedBuffer, withDirectAccess, writeAll } from '../direct-io.ts';
import type { ByteRange, StoredObject, Vault } from '../vault.ts';
import { hasCode } from '../../core/errors/has-code.ts';
import { errorText, KlusterError } from '../../core/errors/kluster-error.ts';
import { makeBaseDirectory } from '../../system/file-tree.ts';
import { foreignWriter, othersMayWrite } from '../../system/foreign-writer.ts';
import { inDirectory } from '../../system/held-directory.ts';
import { readPart } from '../../system/plain-file.ts';
import { replaceFile } from '../../system/replace-file.ts';
import { describeDirectory, type DirectoryAddress } from './address.ts';

const isMissing = (error: unknown): boolean => hasCode(error, 'ENOENT', 'ENOTDIR');

/** Temporary faults, e.g. an unavailable mount, a full disk, or a folder that another process has just removed. */
const passingCodes = ['EIO', 'ESTALE', 'ETIMEDOUT', 'ENOSPC', 'EDQUOT', 'EAGAIN', 'ENOENT'];
/** The folder has entries, is a mount point, or is protected. */
const stayingCodes = ['ENOTEMPTY', 'EEXIST', 'EBUSY', 'EACCES', 'EPERM'];

/**
 * Files in a local directory. The directory must belong to the agent's user, and no other user may write to
 * it or replace it: the agent may run as root and must not follow links of other users.
 */
export class DirectoryVault implements Vault {
  readonly description: string;
  /** Node.js has only four threads for file access, and each waits for an unavailable network file system. */
  readonly holdsProcess = true;
  readonly #root: string;

  constructor(address: DirectoryAddress) {
    this.description = describeDirectory(address);
    this.#root = address.path;
  }

  async put(name: string, content: Uint8Array): Promise<void> {
    await this.#try(`write ${name}`, async () => {
      const write = async (): Promise<void> =>
        replaceFile(join(await ownDirectory(this.#root), name), (file) => writeObject(file, content));
      try {
        await write();
      } catch (error) {
        if (!isMissing(error)) throw error;
        await this.#makeFolder(dirname(name));
        await write();
      }
    });
  }

  async get(name: string, _signal: AbortSignal, range?: ByteRange): Promise<Buffer | null> {
    return this.#try(`read ${name}`, async () => {
      try {
        const file = await open(join(await ownDirectory(this.#root), name), 'r');
        try {
          return await (range === undefined ? file.readFile() : readPart(file, range.offset, range.length));
        } finally {
          await file.close();
        }
      } catch (error) {
        if (isMissing(error)) return null;
        throw error;
      }
    });
  }

  async list(folder: string): Promise<readonly StoredObject[]> {
    return this.#try(`list ${folder}`, async () => {
      const root = await ownDirectory(this.#root).catch(nullIfMissing);
      if (root === null) return [];
      const objects: StoredObject[] = [];
      for (const path of await filesBelow(join(root, folder))) {
        const found = await lstat(path).catch(nullIfMissing);
        // A file that was deleted meanwhile stays in the list, which lacks the one that has replaced it.
        if (found?.isFile() !== false) objects.push({ name: relative(root, path), size: found?.size ?? 0 });
      }
      return objects;
    });
  }

  async remove(name: string): Promise<void> {
    await this.#try(`remove ${name}`, async () => {
      const root = await ownDirectory(this.#root).catch(nullIfMissing);
      if (root !== null) await rm(join(root, name), { force: true });
    });
  }

  async removeEmptyFolder(folder: string): Promise<boolean> {
    return this.#try(`remove ${folder}`, async () => {
      try {
        await rmdir(join(await ownDirectory(this.#root), folder));
        return true;
      } catch (error) {
        if (!isMissing(error) && !hasCode(error, ...stayingCodes)) throw error;
        return isMissing(error);
      }
    });
  }

  close(): void {
    // Nothing to close: each call opens and closes its files.
  }

  async #makeFolder(folder: string): Promise<void> {
    await makeBaseDirectory(dirname(this.#root));
    await mkdir(await safePlace(this.#root), { recursive: true, mode: 0o700 });
    await mkdir(join(await ownDirectory(this.#root), folder), { recursive: true, mode: 0o700 });
  }

  async #try<T>(what: string, work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (error) {
      if (error instanceof KlusterError) throw error;
      const kind = hasCode(error, ...passingCodes) ? 'vault_unreachable' : 'vault_refused';
      throw new KlusterError(kind, `${this.description}: cannot ${what}: ${errorText(error)}`, {
        cause: error,
      });
    }
  }
}

function nullIfMissing(error: unknown): null {
  if (isMissing(error)) return null;
  throw error;
}

/**
 * Resolves all links in the path. Checks that only root and the agent's user can change the directories above
 * it.
 */
async function safePlace(path: string): Promise<string> {
  const parent = await inDirectory(dirname(path), (held) => realpath(held.at('.')));
  const open = await foreignWriter(parent);
  if (open === undefined) return join(parent, basename(path));
  throw new KlusterError('vault_refused', `another user can write to ${open}, and could replace ${path}`);
}

async function ownDirectory(path: string): Promise<string> {
  const place = await safePlace(path);
  const { uid, mode } = await lstat(place);
  if (uid === process.getuid?.() && (mode & othersMayWrite) === 0) return place;
  throw new KlusterError(
    'vault_refused',
    `${path} must belong to the user of the agent (uid ${String(process.getuid?.())}), and only this user may write to it`,
  );
}

/**
 * Lists the files, without incomplete ones, whose names end in `.tmp`. Folder by folder, because a recursive `readdir` fails as
 * a whole if one of them is removed meanwhile.
 */
async function filesBelow(directory: string): Promise<readonly string[]> {
  const files: string[] = [];
  const folders = [directory];
  for (let next = folders.pop(); next !== undefined; next = folders.pop())
    for (const entry of (await readdir(next, { withFileTypes: true }).catch(nullIfMissing)) ?? []) {
      if (entry.isDirectory()) folders.push(join(next, entry.name));
      else if (entry.isFile() && !entry.name.endsWith('.tmp')) files.push(join(next, entry.name));
    }
  return files.toSorted();
}

/** In bytes; of one write. */
const blockBytes = 512 * 1024;
/** In bytes. Smaller objects are mostly pieces of logs, which are soon read again and joined. */
const smallestDirectBytes = 256 * 1024;
/** In bytes; a multiple of the blocks of usual disks. */
const sectorBytes = 4096;

/** As many as objects were written at the same time. */
const spare: Buffer[] = [];

/** Fills an empty file. Large objects do not pass through the cache of the system. */
async function writeObject(file: FileHandle, content: Uint8Array): Promise<void> {
  if (content.length < smallestDirectBytes) return file.writeFile(content);
  const buffer = spare.pop() ?? alignedBuffer(blockBytes);
  const aligned = content.length - (content.length % sectorBytes);
  try {
    await withDirectAccess(file, 'write', async (direct) => {
      for (let position = 0; position < content.length;) {
        // The rest after the last whole sector has a write of its own, which goes through the cache.
        const end = position < aligned ? Math.min(position + blockBytes, aligned) : content.length;
        buffer.set(content.subarray(position, end));
        await writeAll(direct, buffer.subarray(0, end - position), position);
        position = end;
      }
    });
  } finally {
    spare.push(buffer);
  }
}
