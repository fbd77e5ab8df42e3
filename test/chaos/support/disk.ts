import { execFile } from 'node:child_process';
import {
  access,
  constants,
  mkdir,
  open,
  readFile,
  statfs,
  truncate,
  unlink,
  writeFile,
} from 'node:fs/promises';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';

const run = promisify(execFile);

/** In MiB; enough for the nodes of a machine, and small enough to be filled quickly. */
const sizeMb = 1400;
/** In MiB; needed by the file system itself. */
const overheadMb = 50;
const ballastName = 'ballast';
/**
 * Limits all writes to a device. Only in control groups version 1; version 2 has no limit for the whole
 * system.
 */
const throttle = '/sys/fs/cgroup/blkio/blkio.throttle.write_iops_device';

/**
 * The disk of a machine, stored in memory. With loop devices it has a file system that can be frozen, like a
 * disk that does not answer, and slowed down if the kernel's control groups support it. Otherwise it can only
 * be filled. Needs root.
 */
export class Disk {
  readonly path: string;
  readonly canFreeze: boolean;
  /** Where the image of the file system is; null without one. */
  readonly #memory: string | null;
  /** Device numbers, if writes can be slowed down. */
  readonly #device: string | null;

  private constructor(path: string, memory: string | null, own: { device: string | null } | null) {
    this.path = path;
    this.#memory = memory;
    this.canFreeze = own !== null;
    this.#device = own?.device ?? null;
  }

  get canSlow(): boolean {
    return this.#device !== null;
  }

  /** Creates the directory `path` and mounts the disk there. */
  static async make(path: string): Promise<Disk> {
    await mkdir(path, { recursive: true });
    const memory = `${path}.memory`;
    await mkdir(memory);
    await mountMemory(memory, sizeMb + overheadMb);
    try {
      const image = join(memory, 'image');
      const file = await open(image, 'w');
      await file.close();
      await truncate(image, sizeMb * 1024 * 1024);
      await run('mkfs.ext4', ['-q', '-m', '0', '-O', '^has_journal', image]);
      await run('mount', ['-o', 'loop', image, path]);
      return new Disk(path, memory, { device: await throttledDevice(path) });
    } catch {
      // There are no loop devices, or no tools for the file system.
      await unmount(memory);
      await mountMemory(path, sizeMb);
      return new Disk(path, null, null);
    }
  }

  /** From now on no write returns. */
  async freeze(): Promise<void> {
    await run('fsfreeze', ['--freeze', this.path]);
  }

  async thaw(): Promise<void> {
    await run('fsfreeze', ['--unfreeze', this.path]);
  }

  /** @param writes maximum number of writes per second, of any size; null: no limit */
  async slow(writes: number | null): Promise<void> {
    if (this.#device === null) throw new Error(`the disk at ${this.path} cannot be slowed down`);
    await writeFile(throttle, `${this.#device} ${String(writes ?? 0)}`);
  }

  /** @returns number of free blocks */
  async fill(): Promise<number> {
    const file = await open(join(this.path, ballastName), 'w');
    try {
      const block = Buffer.alloc(1024 * 1024);
      for (let written = 0; written < sizeMb; written += 1) await file.write(block);
    } catch (error) {
      if (!(error instanceof Error && 'code' in error && error.code === 'ENOSPC')) throw error;
    } finally {
      await file.close();
    }
    return (await statfs(this.path)).bavail;
  }

  async empty(): Promise<void> {
    await unlink(join(this.path, ballastName));
  }

  async release(): Promise<void> {
    if (this.canSlow) await this.slow(null);
    await unmount(this.path);
    // A mount namespace of another test may have a copy of the disk, which keeps its image open.
    if (this.#memory !== null) await run('umount', ['--lazy', this.#memory]);
  }
}

async function throttledDevice(path: string): Promise<string | null> {
  try {
    await access(throttle, constants.W_OK);
  } catch {
    // This machine has no such control group.
    return null;
  }
  const { stdout } = await run('findmnt', ['--noheadings', '--output', 'SOURCE', path]);
  return (await readFile(join('/sys/block', basename(stdout.trim()), 'dev'), 'utf8')).trim();
}

async function mountMemory(path: string, megabytes: number): Promise<void> {
  await run('mount', ['-t', 'tmpfs', '-o', `size=${String(megabytes)}m,mode=0755`, 'tmpfs', path]);
}

/** In ms; the kernel releases loop devices later, and a process that was just killed may still use the disk. */
const releaseMs = 30_000;

async function unmount(path: string): Promise<void> {
  const deadline = performance.now() + releaseMs;
  for (;;) {
    try {
      await run('umount', [path]);
      return;
    } catch (error) {
      if (performance.now() > deadline) throw error;
      await sleep(100);
    }
  }
}
