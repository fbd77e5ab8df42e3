import { spawn } from 'node:child_process';
import { constants } from 'node:fs';
import { lstat, type FileHandle } from 'node:fs/promises';
import { hasCode } from '../core/errors/has-code.ts';
import { errorText } from '../core/errors/kluster-error.ts';
import { within } from '../core/timing.ts';
import type { EngineUser } from './engine-user.ts';
import { startPeriodic, type Periodic } from './periodic.ts';
import { copyBytes, moveFile, openLog, removeFiles, withPlainFile } from './plain-file.ts';
import { cleanEnvironment } from './run-program.ts';

export interface LogBounds {
  /** A longer log is shortened. */
  readonly bytes: number;
  /** Size of the newest part, which stays in the log itself. */
  readonly kept: number;
  /** Number of older parts. The newest is `<log>.1`. */
  readonly parts: number;
  /** An older part is removed when it has not changed for this many days. */
  readonly days: number;
}

type Owner = Pick<EngineUser, 'uid' | 'gid'>;

const mebibyte = 1024 * 1024;
const usualBounds: LogBounds = { bytes: 10 * mebibyte, kept: mebibyte, parts: 4, days: 30 };
/** File systems can only remove whole blocks from a file. No file system has larger blocks than this. */
const blockBytes = 64 * 1024;
const collapseMs = 60_000;
const dayMs = 86_400_000;

const part = (log: string, number: number): string => `${log}.${String(number)}`;

/** The paths of a log and of its older parts, newest first. */
export const logParts = (log: string): readonly string[] => [
  log,
  ...Array.from({ length: usualBounds.parts }, (_, index) => part(log, index + 1)),
];

/**
 * Shortens a log while processes keep it open and write to it. The older lines are copied to `<log>.1`, then
 * cut from the start of the file. On ext4 and XFS no line is lost. On other file systems the file can only be
 * emptied, and lines written within the last millisecond are lost.
 */
export async function boundLog(log: string, owner: Owner, bounds = usualBounds): Promise<void> {
  await removeExpired(log, bounds);
  const size = (await fileState(log))?.size ?? 0;
  if (size <= bounds.bytes) return;
  const end = Math.floor((size - bounds.kept) / blockBytes) * blockBytes;
  await makeWay(log, bounds);
  await withPlainFile(
    log,
    async (file) => {
      // Logs from older versions had no limit and may be larger than the free disk space.
      const start = Math.max(0, end - bounds.bytes);
      const isCopied = await copyOut(file, { start, end }, { log, owner });
      if (await collapse(file, end)) return;
      if (isCopied && (await copyOut(file, { start: end }, { log, owner }))) await file.truncate(0);
      else await emptyAllBut(file, end, { log, owner });
    },
    constants.O_RDWR,
  );
}

async function fileState(path: string): Promise<{ size: number; writtenAt: number } | null> {
  return lstat(path).then(
    ({ size, mtimeMs }) => ({ size, writtenAt: mtimeMs }),
    (error: unknown) => {
      if (hasCode(error, 'ENOENT', 'ENOTDIR')) return null;
      throw error;
    },
  );
}

async function removeExpired(log: string, { parts, days }: LogBounds): Promise<void> {
  for (let number = 1; number <= parts; number += 1) {
    const found = await fileState(part(log, number));
    if (found !== null && Date.now() - found.writtenAt > days * dayMs) await removeFiles([part(log, number)]);
  }
}

async function makeWay(log: string, { parts }: LogBounds): Promise<void> {
  for (let number = parts - 1; number >= 1; number -= 1) {
    if ((await fileState(part(log, number))) !== null)
      await moveFile(part(log, number), part(log, number + 1));
  }
}

/** Returns false if the disk has too little space. The newest lines matter more than the older ones. */
async function copyOut(
  file: FileHandle,
  range: { readonly start: number; readonly end?: number },
  { log, owner }: { readonly log: string; readonly owner: Owner },
): Promise<boolean> {
  const copy = await openLog(part(log, 1), owner);
  try {
    await copyBytes(file, copy, range);
    return true;
  } catch (error) {
    if (!hasCode(error, 'ENOSPC', 'EDQUOT')) throw error;
    await removeFiles([part(log, 1)]);
    return false;
  } finally {
    await copy.close();
  }
}

/**
 * For a full disk on a file system that can only empty files: empties the log, then writes its newest lines
 * again.
 */
async function emptyAllBut(
  file: FileHandle,
  start: number,
  { log, owner }: { readonly log: string; readonly owner: Owner },
): Promise<void> {
  const { size } = await file.stat();
  const { buffer, bytesRead } = await file.read({ buffer: Buffer.alloc(size - start), position: start });
  await file.truncate(0);
  const end = await openLog(log, owner);
  try {
    await end.appendFile(buffer.subarray(0, bytesRead));
  } finally {
    await end.close();
  }
}

/**
 * Cuts bytes from the start of a file (FALLOC_FL_COLLAPSE_RANGE of fallocate(2)). Returns false if the file
 * system cannot do this.
 */
async function collapse(file: FileHandle, bytes: number): Promise<boolean> {
  const args = ['--collapse-range', '--offset=0', `--length=${String(bytes)}`, '/proc/self/fd/3'];
  const child = spawn('fallocate', args, {
    cwd: '/',
    env: cleanEnvironment,
    stdio: ['ignore', 'ignore', 'ignore', file.fd],
    timeout: collapseMs,
    killSignal: 'SIGKILL',
  });
  return new Promise((resolve) => {
    child.once('error', () => {
      resolve(false);
    });
    child.once('exit', (code) => {
      resolve(code === 0);
    });
  });
}

export interface WatchedLog {
  readonly path: string;
  readonly owner: Pick<EngineUser, 'uid' | 'gid'>;
}

const checkMs = 20_000;
/** In ms; a process that was killed while it shortened a log may have left a program that ends soon. */
const firstCheckMs = 2_000;
/** In ms; `stop` does not wait longer for a disk that hangs. */
const stopMs = 5_000;

/** Limits the size of logs until `stop`. */
export class LogWatch {
  readonly #periodic: Periodic;

  /** `failed` is called once for each reason. */
  constructor(logs: () => readonly WatchedLog[], failed: (path: string, reason: string) => void) {
    const told = new Map<string, string>();
    const work = async (signal: AbortSignal): Promise<void> => {
      for (const { path, owner } of logs()) {
        if (signal.aborted) return;
        await boundLog(path, owner).catch((error: unknown) => {
          const reason = errorText(error);
          if (told.get(path) !== reason) failed(path, reason);
          told.set(path, reason);
        });
      }
    };
    this.#periodic = startPeriodic({ intervalMs: checkMs, firstMs: firstCheckMs, work });
  }

  async stop(): Promise<void> {
    await within(stopMs, this.#periodic.stop());
  }
}
