import {
  access,
  chmod,
  mkdir,
  mkdtemp,
  readdir,
  realpath,
  rename,
  rm,
  statfs,
  symlink,
} from 'node:fs/promises';
import { basename, dirname, join, relative } from 'node:path';
import { everyBuildIn } from '../../base/engines/installation/builds.ts';
import { SetupError, progress } from './report.ts';
import { runOrFail } from './run-program.ts';
import { whileLocked } from './setup-lock.ts';

const temporaryName = '.installing-';
const extractDeadlineMs = 5 * 60_000;

interface Room {
  /** Of the engine, for messages. */
  readonly title: string;
  /** The directory that contains all prefixes. */
  readonly engines: string;
  readonly neededBytes: number;
}

export interface Filling extends Room {
  readonly temporary: string;
  /** The open file of the lock. */
  readonly lock: number;
}

/** Runs `work` with a temporary directory beside the prefixes, while no other setup changes them. */
export async function whileFilling<T>(room: Room, work: (filling: Filling) => Promise<T>): Promise<T> {
  const { title, engines, neededBytes } = room;
  const notWritable = (cause: unknown): SetupError => {
    const advice = 'Run `kluster setup` as root, or set KLUSTER_ENGINES to a directory of yours.';
    return new SetupError(`${engines}, the place for ${title}, cannot be written`, advice, cause);
  };
  try {
    await makeReadable(engines);
    await access(engines, 2);
  } catch (error) {
    throw notWritable(error);
  }
  return whileLocked(join(engines, '.setup.lock'), async (lock) => {
    await removeLeftovers(engines);
    await requireSpace(engines, title, neededBytes);
    const temporary = await mkdtemp(join(engines, temporaryName));
    try {
      await chmod(temporary, 0o755);
      return await work({ ...room, temporary, lock });
    } finally {
      await rm(temporary, { recursive: true, force: true });
    }
  });
}

/** Servers may run as other users, whatever the umask is. Directories that exist keep their modes. */
async function makeReadable(directory: string): Promise<void> {
  const first = await mkdir(directory, { recursive: true });
  if (first === undefined) return;
  for (let made = directory; made.length >= first.length; made = dirname(made)) await chmod(made, 0o755);
}

async function removeLeftovers(engines: string): Promise<void> {
  const names = await readdir(engines);
  const temporary = names.filter((name) => name.startsWith(temporaryName)).map((name) => join(engines, name));
  const incomplete = (await everyBuildIn(engines)).filter(({ isComplete }) => !isComplete);
  for (const path of [...temporary, ...incomplete.map((build) => build.path)]) {
    progress(`removing what an interrupted setup left: ${path}`);
    await rm(path, { recursive: true, force: true });
  }
}

async function requireSpace(directory: string, engine: string, neededBytes: number): Promise<void> {
  const { bavail, bsize } = await statfs(directory);
  const free = bavail * bsize;
  if (free >= neededBytes) return;
  const mebibytes = (bytes: number): string => `${Math.floor(bytes / 1024 / 1024)} MiB`;
  throw new SetupError(
    `${directory} has ${mebibytes(free)} free, ${engine} needs ${mebibytes(neededBytes)}`,
    'Free space there, or set KLUSTER_ENGINES to a directory on another file system.',
  );
}

/** @returns the directory below `temporary` with the unpacked files */
export async function unpack(files: readonly string[], temporary: string): Promise<string> {
  const prefix = join(temporary, 'prefix');
  await makeReadable(prefix);
  progress(`unpacking ${files.length} packages`);
  for (const file of files) {
    await runOrFail(['dpkg-deb', '--extract', file, prefix], 'Run setup again; check for a full disk.', {
      deadlineMs: extractDeadlineMs,
    });
  }
  return prefix;
}

export async function flush(prefix: string): Promise<void> {
  await runOrFail(['sync', '--file-system', prefix], 'Check the disk of this machine.', {
    deadlineMs: extractDeadlineMs,
  });
}

/**
 * Finds the dynamic loader and the library directory of unpacked packages, relative to the prefix. Their
 * names depend on the processor.
 */
export async function findLoader(
  prefix: string,
): Promise<{ readonly loader: string; readonly libraries: string } | undefined> {
  for (const directory of ['usr/lib64', 'usr/lib']) {
    const names = await readdir(join(prefix, directory)).catch(() => []);
    const name = names.find((entry) => /^ld-linux.*\.so\.\d+$/.test(entry));
    if (name === undefined) continue;
    const loader = join(directory, name);
    return { loader, libraries: relative(prefix, dirname(await realpath(join(prefix, loader)))) };
  }
  return undefined;
}

/** Lets the link with the usual name point to this prefix, with one rename. */
export async function pointTo(prefix: string, link: string, temporary: string): Promise<void> {
  const newLink = join(temporary, 'link');
  await symlink(basename(prefix), newLink);
  await rename(newLink, link);
}
