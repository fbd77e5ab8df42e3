import { constants } from 'node:fs';
import { lstat, open, readlink, type FileHandle } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { hasCode } from '../core/errors/has-code.ts';
import { KlusterError } from '../core/errors/kluster-error.ts';
import { othersMayReplace } from './foreign-writer.ts';

/**
 * Protects root against symbolic links. Root works in directories of the engine users, who can replace any
 * entry by a link at any moment. So root keeps a directory open and uses `/proc/self/fd/<fd>/<name>`, which
 * leads to an entry of this directory even if its path has changed. (Node.js has no openat(2).)
 */
export interface HeldDirectory {
  readonly handle: FileHandle;
  /** The path of an entry. Open it only without following links: see `plain-file.ts` and `file-tree.ts`. */
  at(name: string): string;
}

const { O_DIRECTORY, O_NOFOLLOW, O_RDONLY } = constants;
const mostLinks = 40;

const pathOf = ({ fd }: FileHandle): string => `/proc/self/fd/${String(fd)}`;

/** Opens a directory, but no symbolic link. */
export async function openDirectory(entry: string): Promise<FileHandle> {
  return open(entry, O_RDONLY | O_DIRECTORY | O_NOFOLLOW);
}

function held(handle: FileHandle): HeldDirectory {
  return {
    handle,
    at(name) {
      if (name === '' || name === '..' || name.includes('/')) throw new RangeError(`not an entry: ${name}`);
      return `${pathOf(handle)}/${name}`;
    },
  };
}

/**
 * Opens the directory of a path. Root follows only symbolic links that root has created in root's own
 * directories.
 */
async function openPath(path: string): Promise<FileHandle> {
  const handle = await open(path, O_RDONLY | O_DIRECTORY);
  try {
    // Without symbolic links, the path is already the real place.
    if (process.getuid?.() !== 0 || (await readlink(pathOf(handle))) === path) return handle;
  } catch (error) {
    await handle.close();
    throw error;
  }
  await handle.close();
  return walk(path, 0);
}

async function walk(path: string, links: number): Promise<FileHandle> {
  if (links > mostLinks) throw new KlusterError('internal', `${path} has too many symbolic links`);
  const names = path.split('/').filter((name) => name !== '');
  let directory = await open('/', O_RDONLY | O_DIRECTORY);
  for (const [index, name] of names.entries()) {
    const here = directory;
    try {
      directory = await openDirectory(held(here).at(name));
    } catch (error) {
      if (!hasCode(error, 'ENOTDIR', 'ELOOP')) throw error;
      const place = `/${names.slice(0, index).join('/')}`;
      const target = resolve(place, await linkOfRoot(held(here), name, join(place, name)));
      return await walk(join(target, ...names.slice(index + 1)), links + 1);
    } finally {
      await here.close();
    }
  }
  return directory;
}

async function linkOfRoot(directory: HeldDirectory, name: string, shown: string): Promise<string> {
  const entry = directory.at(name);
  const [holder, link] = await Promise.all([directory.handle.stat(), lstat(entry)]);
  const isSafe = holder.uid === 0 && link.uid === 0 && !othersMayReplace(holder.mode);
  if (link.isSymbolicLink() && isSafe) return readlink(entry);
  const why = link.isSymbolicLink()
    ? 'a symbolic link that another user than root may change'
    : 'no directory';
  throw new KlusterError('configuration', `${shown} is ${why}: root does not follow it`);
}

/** Replaces the path in /proc by the normal path in error messages. */
function renamed(error: unknown, handle: FileHandle, path: string): unknown {
  if (error instanceof Error) error.message = error.message.replaceAll(`${pathOf(handle)}/`, `${path}/`);
  return error;
}

/** Runs `work` with an open directory. */
export async function inDirectory<Result>(
  path: string,
  work: (directory: HeldDirectory) => Promise<Result>,
): Promise<Result> {
  const full = resolve(path);
  const handle = await openPath(full);
  try {
    return await work(held(handle));
  } catch (error) {
    throw renamed(error, handle, full);
  } finally {
    await handle.close();
  }
}

/** Runs `work` with one entry of an open directory. */
export async function atEntry<Result>(
  path: string,
  work: (entry: string, directory: HeldDirectory) => Promise<Result>,
): Promise<Result> {
  const full = resolve(path);
  return inDirectory(dirname(full), (directory) => work(directory.at(basename(full)), directory));
}
