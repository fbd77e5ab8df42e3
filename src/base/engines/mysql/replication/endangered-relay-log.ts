import { eventHeader, logEvents } from '../../../core/binary-log/log-events.ts';
import type { LogFile, LogSource } from '../../log-source.ts';

const magicBytes = 4;
const flagsAt = 17;
/** `LOG_EVENT_RELAY_LOG_F`: the replica has written the event itself. */
const ownEvent = 0x40;
/** In bytes; enough for the set of earlier transactions, which comes before the first event of interest. */
const headBytes = 1024 * 1024;

const betweenTransactions: ReadonlySet<number> = new Set([
  logEvents.format,
  logEvents.previousGtids,
  logEvents.stop,
]);

type Beginning = 'announcement' | 'transaction' | 'nothing';

/** What a relay log has first from its source: the announcement of a file, or a part of a transaction. */
async function beginningOf(logs: LogSource, file: LogFile): Promise<Beginning> {
  const head = (await logs.read(file, 0, headBytes)) ?? Buffer.alloc(0);
  for (let at = magicBytes; at + eventHeader.bytes <= head.length;) {
    const type = head.readUInt8(at + eventHeader.typeAt);
    const isOwn = (head.readUInt16LE(at + flagsAt) & ownEvent) !== 0;
    if (!isOwn && type === logEvents.rotate) return 'announcement';
    if (!isOwn && !betweenTransactions.has(type)) return 'transaction';
    at += Math.max(head.readUInt32LE(at + eventHeader.lengthAt), eventHeader.bytes);
  }
  return head.length < headBytes ? 'nothing' : 'transaction';
}

/**
 * Whether the server may delete received transactions at its next start. It deletes its last relay logs until it finds one with
 * a boundary of transactions, and does not count XA COMMIT … ONE PHASE and XA PREPARE (`Log_sanitizer` in MySQL's sources). An
 * announcement of the source counts, and is missing only after FLUSH LOGS on the replica, or when a relay log was full.
 */
export async function hasEndangeredRelayLog(logs: LogSource): Promise<boolean> {
  for (const file of (await logs.files()).toReversed()) {
    const beginning = await beginningOf(logs, file);
    if (beginning !== 'nothing') return beginning === 'transaction';
  }
  return false;
}
