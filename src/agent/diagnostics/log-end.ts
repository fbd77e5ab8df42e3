import { setImmediate } from 'node:timers/promises';
import { entriesOf, entryCleaner, timeOf, type LogFormat } from '../../base/core/diagnostics/log-entries.ts';
import type { FileContent, FileRequest } from '../../base/core/diagnostics/machine-files.ts';
import { chunks } from '../../base/core/worker-pool.ts';
import { logParts } from '../../base/system/bounded-log.ts';
import { readPart, withPlainFile } from '../../base/system/plain-file.ts';

/** Between two of these, the process does its other work, such as heartbeats. */
const entriesAtOnce = 200;

/** The last bytes of a log and its older parts; null if there is no log. */
async function lastBytes(log: string, bytes: number): Promise<{ text: string; isCut: boolean } | null> {
  const pieces: Buffer[] = [];
  let left = bytes;
  for (const part of logParts(log)) {
    const size = await withPlainFile(part, async (file) => {
      const { size: length } = await file.stat();
      pieces.unshift(await readPart(file, Math.max(0, length - left), Math.min(length, left)));
      return length;
    });
    if (size === null) break;
    left -= size;
    if (left < 0) break;
  }
  return pieces.length === 0 ? null : { text: Buffer.concat(pieces).toString(), isCut: left < 0 };
}

/** The newest entries of a log, without secrets and values. */
export async function logEnd(log: string, format: LogFormat, request: FileRequest): Promise<FileContent> {
  const end = await lastBytes(log, request.logBytes);
  if (end === null) return { text: null, isCut: false };
  const clean = entryCleaner(format);
  const lines: string[] = [];
  let isInTime = request.since === 0;
  let hasOlder = false;
  // A log is shortened at any byte, and its older parts expire.
  const isWithin = end.isCut || (format !== 'lines' && timeOf(end.text) === undefined);
  for (const entries of chunks(entriesOf(end.text, format, isWithin), entriesAtOnce)) {
    for (const entry of entries) {
      const time = isInTime ? undefined : timeOf(entry);
      hasOlder ||= time !== undefined && time < request.since;
      isInTime ||= time !== undefined && time >= request.since;
      if (isInTime) lines.push(`${clean(entry)}\n`);
    }
    await setImmediate();
  }
  return { text: lines.join(''), isCut: end.isCut && !hasOlder };
}
