import { stat } from 'node:fs/promises';
import { unlessMissing } from '../../base/core/errors/has-code.ts';
import { withPlainFile } from '../../base/system/plain-file.ts';

const longest = 64 * 1024;
const longestLine = 400;

export async function fileSize(path: string): Promise<number> {
  return (await unlessMissing(stat(path)))?.size ?? 0;
}

/** The end of a log file from `from` on, at most 64 KiB. */
export async function logSince(path: string, from: number): Promise<string> {
  const text = await withPlainFile(path, async (file) => {
    const { size } = await file.stat();
    // If the log is shorter than before, it was truncated and is read from its beginning.
    const start = Math.max(size < from ? 0 : from, size - longest);
    if (size <= start) return '';
    const { buffer, bytesRead } = await file.read({ buffer: Buffer.alloc(size - start), position: start });
    return buffer.toString('utf8', 0, bytesRead);
  });
  return text ?? '';
}

/**
 * The most useful lines for an error message, because the log may be deleted with its instance: the first errors, which
 * name the cause, and the last ones. Without errors, the last lines.
 */
export function errorLines(log: string): string {
  const lines = log.split('\n').filter((line) => line.trim() !== '');
  const errors = lines.filter((line) => /\[ERROR\]|FATAL|PANIC|ERROR:/.test(line));
  const chosen = errors.length > 0 ? [...errors.slice(0, 3), ...errors.slice(3).slice(-2)] : lines.slice(-3);
  return chosen.map((line) => line.slice(0, longestLine)).join(' | ');
}
