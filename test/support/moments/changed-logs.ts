import { crc32 } from 'node:zlib';
import { GtidRuns } from '../../../src/base/core/binary-log/gtid-runs.ts';
import { eventHeader } from '../../../src/base/core/binary-log/log-events.ts';
import { LogReader } from '../../../src/base/core/binary-log/log-reader.ts';
import type { LogInHistory } from '../../../src/features/backups/vault/logs/archived-log.ts';
import { LogStore } from '../../../src/features/backups/vault/logs/log-store.ts';
import { readLog } from '../../../src/features/backups/vault/logs/read-log.ts';
import { openVault } from '../../../src/features/backups/vault/open-vault.ts';

/** What has happened to a server. Times are in µs. */
export interface Mishap {
  /** Its clock was ahead by so much, or behind. */
  readonly skew?: number;
  /** Later commits have never reached the storage. */
  readonly storedUntil?: number;
}

/** Position of the commit time in a GTID event; it has seven bytes. */
const timeAt = eventHeader.bytes + 42;

/** Changes the logs in a folder of a LOCAL storage. Nobody may store them any more, and one server must have written them. */
export async function changeLogs(path: string, folder: string, mishap: Mishap): Promise<void> {
  const signal = AbortSignal.timeout(60_000);
  const vault = await openVault({ kind: 'directory', path });
  try {
    const store = new LogStore({ vault, folder, key: null });
    const pieces = await store.pieces(signal);
    const logs = [];
    for (const log of await store.history(signal)) {
      const parts = [];
      for await (const part of readLog(store, log, { start: 0, end: log.pieces.at(-1)?.end ?? 0 }, signal))
        parts.push(Buffer.from(part));
      logs.push({ log, bytes: Buffer.concat(parts) });
    }
    for (const piece of pieces) await store.remove(piece, signal);
    for (const log of logs) if (!(await storeChanged(store, log, mishap, signal))) break;
  } finally {
    vault.close();
  }
}

/** False if the stored logs end in this one. */
async function storeChanged(
  store: LogStore,
  { log, bytes }: { readonly log: LogInHistory; readonly bytes: Buffer },
  { skew = 0, storedUntil = Infinity }: Mishap,
  signal: AbortSignal,
): Promise<boolean> {
  const { server, number, createdAt, head } = log;
  const all = new LogReader('a stored log').push(bytes);
  const kept = all.filter(({ committedAt }) => committedAt <= storedUntil);
  const runs = new GtidRuns();
  const put = (start: number, end: number, committedAt: number): Promise<void> =>
    store.put(
      { server, number, createdAt, start, end, committedAt, gtids: runs.toSet() },
      Buffer.from(bytes.subarray(start, end)),
      signal,
    );
  await put(0, head.bytes, 0);
  for (const transaction of kept) {
    const { offset, committedAt } = transaction;
    const event = bytes.subarray(offset, offset + bytes.readUInt32LE(offset + eventHeader.lengthAt));
    const time = Buffer.alloc(8);
    time.writeBigUInt64LE(BigInt(committedAt + skew));
    time.copy(event, timeAt, 0, 7);
    event.writeUInt32LE(crc32(event.subarray(0, -4)), event.length - 4);
    runs.add(transaction);
  }
  const last = kept.at(-1);
  if (last !== undefined) await put(head.bytes, last.offset + last.length, last.committedAt + skew);
  return kept.length === all.length;
}
