import { constants, type Dirent } from 'node:fs';
import { copyFile, lstat, mkdir, open, readdir, rmdir, unlink, type FileHandle } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { hasCode, unlessMissing } from '../core/errors/has-code.ts';
import { chunks, eachAtOnce } from '../core/worker-pool.ts';
import type { EngineUser } from './engine-user.ts';
import { atEntry, inDirectory, openDirectory } from './held-directory.ts';
import { chownFile } from './plain-file.ts';

interface Copy {
  readonly from: string;
  readonly to: string;
  readonly user: EngineUser;
  readonly signal: AbortSignal;
  /** A name at the top level that is not copied. */
  readonly skip?: string;
}

const { COPYFILE_EXCL, COPYFILE_FICLONE, O_NOFOLLOW, O_NONBLOCK, O_RDONLY, O_RDWR } = constants;
const copiesAtOnce = 8;
/** Large files take long, and Node.js has only four threads for all files of the agent. */
const flushesAtOnce = 3;
const givenAtOnce = 64;
const measuredAtOnce = 64;
/** The unit of `st_blocks` in stat(2). */
const blockBytes = 512;
const removals = 5;
const onlyOwner = 0o700;

const contentOf = ({ fd }: FileHandle): string => `/proc/self/fd/${String(fd)}`;

async function closing<Result>(handle: FileHandle, work: (handle: FileHandle) => Promise<Result>) {
  try {
    return await work(handle);
  } finally {
    await handle.close();
  }
}

/** Whether files must survive a crash of the machine. Nobody uses temporary ones after it. */
export type Lifetime = 'lasting' | 'temporary';

/** Creates a directory that only the engine user can enter. It must not exist. */
export async function makeOwnDirectory(path: string, user: EngineUser): Promise<void> {
  await atEntry(path, async (entry) => {
    await mkdir(entry, { mode: onlyOwner });
    await giveDirectory(entry, user);
  });
}

async function giveDirectory(entry: string, user: EngineUser): Promise<void> {
  await closing(await openDirectory(entry), (made) => chownFile(made, user));
}

/** Creates a directory that everybody can enter, and its missing parents. */
export async function makeBaseDirectory(path: string): Promise<void> {
  try {
    await inDirectory(path, () => Promise.resolve());
  } catch (error) {
    if (!hasCode(error, 'ENOENT')) throw error;
    await makeBaseDirectory(dirname(path));
    await atEntry(path, async (entry) => {
      await mkdir(entry).catch((refusal: unknown) => {
        // Another instance of the machine has created it at the same time.
        if (!hasCode(refusal, 'EEXIST')) throw refusal;
      });
    });
  }
}

export async function syncDirectory(path: string): Promise<void> {
  await inDirectory(path, ({ handle }) => handle.sync());
}

/** Only for files that the engine user may read anyway: a template belongs to this user. */
async function copyOne(from: string, to: string, user: EngineUser): Promise<void> {
  await closing(await open(from, O_RDONLY | O_NOFOLLOW | O_NONBLOCK), async (source) => {
    const { uid } = await source.stat();
    if (process.getuid?.() === 0 && uid !== user.uid)
      throw new Error(`${from} does not belong to ${user.name}`);
    // Shares the blocks if the file system supports it (btrfs, XFS); otherwise copies them.
    await copyFile(contentOf(source), to, COPYFILE_FICLONE | COPYFILE_EXCL);
  });
  await closing(await open(to, O_RDWR | O_NOFOLLOW), async (copy) => {
    // Engines expect that existing files are on disk already, and flush only their own writes. One syncfs for
    // all files is hardly faster, is less strict about write errors, and waits for what other programs write.
    await copy.datasync();
    await chownFile(copy, user);
  });
}

async function listTree(root: string, below = ''): Promise<{ directories: string[]; files: string[] }> {
  const directories: string[] = [];
  const files: string[] = [];
  for (const entry of await readdir(join(root, below), {
    withFileTypes: true,
  })) {
    const path = join(below, entry.name);
    if (entry.isDirectory()) {
      const inner = await listTree(root, path);
      directories.push(path, ...inner.directories);
      files.push(...inner.files);
    } else if (entry.isFile()) {
      files.push(path);
    } else {
      throw new Error(`${join(root, path)} is neither a file nor a directory`);
    }
  }
  return { directories, files };
}

/**
 * Copies a directory to a new path for the engine user, and flushes it to disk. The user can enter the copy
 * only when it is complete.
 */
export async function copyTree({ from, to, user, signal, skip }: Copy): Promise<void> {
  const all = await listTree(from);
  const kept = (path: string): boolean => skip === undefined || path.split('/')[0] !== skip;
  const directories = all.directories.filter(kept);
  await makeClosed(to, async (top) => {
    const inside = contentOf(top);
    for (const directory of directories) await mkdir(join(inside, directory), { mode: onlyOwner });
    await eachAtOnce(all.files.filter(kept), copiesAtOnce, async (file) => {
      signal.throwIfAborted();
      await copyOne(join(from, file), join(inside, file), user);
    });
    for (const directory of directories.toReversed()) {
      await closing(await openDirectory(join(inside, directory)), (made) => finish(made, user));
    }
    await finish(top, user);
  });
}

/**
 * Creates a directory; `fill` writes the files. Afterwards everything belongs to the engine user, who cannot
 * enter it before. Lasting files are also flushed to disk.
 */
export async function makeTree<Result>(
  to: string,
  user: EngineUser,
  lifetime: Lifetime,
  fill: (inside: string) => Promise<Result>,
): Promise<Result> {
  return makeClosed(to, async (top) => {
    const inside = contentOf(top);
    const result = await fill(inside);
    const { directories, files } = await listTree(inside);
    await eachAtOnce(files, flushesAtOnce, async (file) => {
      await closing(await open(join(inside, file), O_RDWR | O_NOFOLLOW), async (written) => {
        if (lifetime === 'lasting') await written.datasync();
        await chownFile(written, user);
      });
    });
    const give = lifetime === 'lasting' ? finish : chownFile;
    for (const directory of directories.toReversed()) {
      await closing(await openDirectory(join(inside, directory)), (made) => give(made, user));
    }
    await give(top, user);
    return result;
  });
}

/** Flushes the files and directories below a directory of this process to disk. */
export async function flushTree(root: string): Promise<void> {
  const { directories, files } = await listTree(root);
  await eachAtOnce([...files, ...directories, '.'], flushesAtOnce, async (path) => {
    await closing(await open(join(root, path), O_RDONLY | O_NOFOLLOW), (entry) => entry.sync());
  });
}

async function makeClosed<Result>(path: string, fill: (top: FileHandle) => Promise<Result>): Promise<Result> {
  return atEntry(path, async (entry) => {
    await mkdir(entry, { mode: onlyOwner });
    return closing(await openDirectory(entry), fill);
  });
}

export interface FoundFile {
  /** Path below the directory, with `/`. */
  readonly path: string;
  readonly bytes: number;
}

/** All files below a directory of an engine user; links, sockets and the like are left out. */
export const filesBelow = async (root: string, below = ''): Promise<readonly FoundFile[]> =>
  (await findFiles(root, below, (work) => work)).map(({ path, bytes }) => ({ path, bytes }));

export interface StoredFile extends FoundFile {
  /** Less than `bytes` if the file has holes, or if the file system compresses it. */
  readonly storedBytes: number;
}

/** Like `filesBelow`, while a server works there: what is deleted meanwhile is left out. */
export const changingFilesBelow = (root: string): Promise<readonly StoredFile[]> =>
  findFiles(root, '', unlessMissing);

async function findFiles(
  root: string,
  below: string,
  attempt: <T>(work: Promise<T>) => Promise<T | undefined>,
): Promise<readonly StoredFile[]> {
  const files: StoredFile[] = [];
  const directories: string[] = [];
  await attempt(
    inDirectory(join(root, below), async (directory) => {
      const entries = await readdir(directory.at('.'), { withFileTypes: true });
      for (const entry of entries) if (entry.isDirectory()) directories.push(join(below, entry.name));
      const measure = async ({ name }: Dirent): Promise<readonly StoredFile[]> => {
        const found = await attempt(lstat(directory.at(name)));
        if (found === undefined) return [];
        const storedBytes = Math.min(found.size, found.blocks * blockBytes);
        return [{ path: join(below, name), bytes: found.size, storedBytes }];
      };
      const plain = entries.filter((entry) => entry.isFile());
      for (const some of chunks(plain, measuredAtOnce))
        files.push(...(await Promise.all(some.map(measure))).flat());
    }),
  );
  // One by one, because a database can have more files than a call can have arguments.
  for (const directory of directories)
    for (const file of await findFiles(root, directory, attempt)) files.push(file);
  return files;
}

async function finish(directory: FileHandle, user: EngineUser): Promise<void> {
  await directory.sync();
  await chownFile(directory, user);
}

/**
 * Changes the owner of all files from one engine user to another. The directory itself comes last: while it
 * has the former owner, the work is not complete and must be repeated.
 */
export async function chownTree(path: string, former: number, user: EngineUser): Promise<void> {
  await atEntry(path, (entry) => giveEntry(entry, former, user));
}

async function giveEntry(entry: string, former: number, user: EngineUser): Promise<void> {
  const found = await open(entry, O_RDONLY | O_NOFOLLOW | O_NONBLOCK).catch((error: unknown) => {
    // The owner of a symbolic link or socket does not matter, or the file has been deleted.
    if (hasCode(error, 'ELOOP', 'ENXIO', 'ENOENT')) return null;
    throw error;
  });
  if (found === null) return;
  await closing(found, async (handle) => {
    const { uid, isDirectory } = await handle
      .stat()
      .then((stats) => ({ uid: stats.uid, isDirectory: stats.isDirectory() }));
    if (isDirectory) {
      const inside = await readdir(contentOf(handle), { withFileTypes: true });
      const giveOne = ({ name }: Dirent) => giveEntry(join(contentOf(handle), name), former, user);
      const files = inside.filter((one) => !one.isDirectory());
      // In groups, because each file is open meanwhile, and a data directory can have a thousand files.
      for (let first = 0; first < files.length; first += givenAtOnce)
        await Promise.all(files.slice(first, first + givenAtOnce).map(giveOne));
      for (const directory of inside.filter((one) => one.isDirectory())) await giveOne(directory);
    }
    if (uid === former) await chownFile(handle, user);
  });
}

/** Deletes a file, or a directory with its content. Nothing happens if it does not exist. */
export async function removeTree(path: string): Promise<void> {
  await unlessMissing(atEntry(path, removeEntry));
}

async function removeEntry(entry: string): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      if ((await lstat(entry)).isDirectory()) await removeDirectory(entry);
      else await unlink(entry);
      return;
    } catch (error) {
      if (hasCode(error, 'ENOENT')) return;
      // Another process has created or replaced something in it meanwhile.
      if (!hasCode(error, 'ENOTEMPTY', 'ENOTDIR', 'EISDIR') || attempt === removals) throw error;
    }
  }
}

async function removeDirectory(entry: string): Promise<void> {
  await closing(await openDirectory(entry), async (directory) => {
    const inside = await readdir(contentOf(directory), { withFileTypes: true });
    const path = (name: string): string => join(contentOf(directory), name);
    const files = inside.filter((found) => !found.isDirectory());
    await Promise.all(files.map(({ name }) => removeEntry(path(name))));
    // In sequence, because each directory is open while it is emptied.
    for (const found of inside.filter((one) => one.isDirectory())) await removeEntry(path(found.name));
  });
  await rmdir(entry);
}
