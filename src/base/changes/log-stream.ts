import { Duplex } from 'node:stream';
import {
  checksumBytesOf,
  eventHeader,
  logEvents,
  type LogEvent,
  type LogPlace,
} from '../core/binary-log/log-events.ts';
import { previousGtidsEvent } from '../core/binary-log/previous-gtids.ts';
import type { GtidSet } from '../core/gtid-set.ts';
import { colonAddress } from '../core/model.ts';
import { bounded } from '../engines/bounded.ts';
import { deadlineError, EngineSqlError, sqlError } from '../engines/sql-error.ts';
import type { SqlAddress, SqlSession } from '../engines/sql.ts';
import { MysqlSession, openMysql, type MysqlLink } from '../engines/mysql/session/connection.ts';

export interface LogServer {
  readonly address: SqlAddress;
  /** Another connection with this server. */
  readonly session: SqlSession;
  readonly signal: AbortSignal;
}

/**
 * With a UUID of its own, the stream does not end other streams of the same server id. Heartbeats (in ns) let the server
 * notice a lost reader. It must wait for a reader that applies a large transaction.
 */
const settings = `SET @replica_uuid = UUID(), @source_binlog_checksum = 'NONE', @source_heartbeat_period = 500000000,
  SESSION net_write_timeout = 3600`;
/** In ms; for an event that is known to be in the log. It can have a gigabyte. */
const eventMs = 120_000;
const doing = 'reading the binary log';
/** A packet of this size is continued by the next one. */
const fullPacket = 0xff_ff_ff;
/** ER_NO_SUCH_THREAD */
const noSuchThread = 1094;

/** The events of a server's binary logs, as a replica receives them. The server waits while they are not taken. */
export class LogStream {
  readonly #server: LogServer;
  readonly #name: string;
  readonly #link: MysqlLink;
  readonly #socket: Duplex;
  #wake = (): void => undefined;
  /** Of the packet whose header has been read. */
  #length: number | null = null;
  #parts: Buffer[] = [];
  #events: LogEvent[] = [];
  #place: LogPlace = { file: '', createdAt: 0, offset: 0 };
  #format: Buffer = Buffer.alloc(0);
  #checksumBytes = 0;
  #firstCreatedAt: number | undefined;
  #hasHeartbeat = false;

  private constructor(server: LogServer, link: MysqlLink) {
    this.#server = server;
    this.#name = `MySQL ${colonAddress(server.address)}`;
    this.#link = link;
    this.#socket = takeSocket(link);
    for (const event of ['readable', 'close']) this.#socket.on(event, () => this.#wake());
  }

  /**
   * @param known transactions that the server leaves out
   * @param from null: the server searches the first unknown transaction, for which it reads up to a whole log
   */
  static async open(server: LogServer, known: GtidSet, from: LogPlace | null): Promise<LogStream> {
    const { address, signal } = server;
    const link = await openMysql(address, signal);
    try {
      await new MysqlSession(address, signal, link).query(settings);
      const stream = new LogStream(server, link);
      stream.#socket.write(dumpCommand(known, from));
      // Nobody shall have to wait for the search later.
      const isFound = (): boolean => from !== null || stream.#hasHeartbeat || stream.#events.length > 0;
      await stream.#until(() => stream.#format.length > 0 && isFound());
      return stream;
    } catch (error) {
      link.cut();
      throw error;
    }
  }

  /** The format description event of the current log. */
  get format(): Buffer {
    return this.#format;
  }

  /** When the log was created in which the stream has begun. */
  get firstCreatedAt(): number | undefined {
    return this.#firstCreatedAt;
  }

  /** Behind the events that `take` has returned. */
  get place(): LogPlace {
    return this.#events[0]?.place ?? this.#place;
  }

  /** Some of the events that have arrived, without those that describe the log itself. */
  take(): readonly LogEvent[] {
    this.#receive();
    return this.#events.splice(0);
  }

  /** Waits until `take` has something. */
  arrival(): Promise<void> {
    return this.#until(() => this.#events.length > 0);
  }

  /** Runs `work`, and closes the stream. */
  async use<T>(work: () => Promise<T>): Promise<T> {
    try {
      const result = await work();
      // Otherwise the server keeps the connection until a heartbeat fails, and short readers would use up all connections.
      // A plain KILL closes the socket while the sender may still write, and its bytes then break the next connection.
      await this.#server.session
        .query(`KILL QUERY ${String(this.#link.connection.threadId)}`)
        .catch((error: unknown) => {
          if (!(error instanceof EngineSqlError) || error.errno !== noSuchThread) throw error;
        });
      return result;
    } finally {
      this.close();
    }
  }

  close(): void {
    this.#link.cut();
  }

  #until(isReady: () => boolean): Promise<void> {
    const bounds = {
      signal: this.#server.signal,
      milliseconds: eventMs,
      interrupt: this.#link.cut,
      deadlineError: () => deadlineError(this.#name, doing, eventMs),
    };
    return bounded(bounds, async () => {
      for (this.#receive(); !isReady(); this.#receive())
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
    });
  }

  #receive(): void {
    for (;;) {
      this.#length ??= this.#read(4)?.readUIntLE(0, 3) ?? null;
      const part = this.#length === null ? null : this.#read(this.#length);
      if (part === null) return;
      this.#length = null;
      if (part.length === fullPacket) this.#parts.push(part);
      else this.#accept(this.#parts.length === 0 ? part : Buffer.concat([...this.#parts.splice(0), part]));
    }
  }

  /** Null if fewer bytes have arrived. */
  #read(length: number): Buffer | null {
    const bytes: unknown = length === 0 ? Buffer.alloc(0) : this.#socket.read(length);
    if (Buffer.isBuffer(bytes) && bytes.length === length) return bytes;
    if (bytes === null && !this.#socket.destroyed) return null;
    throw sqlError(this.#name, doing, new Error('the connection was closed'));
  }

  #accept(packet: Buffer): void {
    if (packet.readUInt8(0) !== 0) throw sqlError(this.#name, doing, endOf(packet));
    const whole = packet.subarray(1);
    const type = whole.readUInt8(eventHeader.typeAt);
    const bytes = whole.subarray(0, whole.length - this.#checksumBytes);
    const end = whole.readUInt32LE(eventHeader.endAt);
    const { file, createdAt, offset: before } = this.#place;
    // The header has only the lower 32 bits, and 0 in events that are sent out of their place.
    const offset = end === 0 ? before : before + ((end - before) | 0);
    this.#place = { file, createdAt, offset };
    if (type === logEvents.rotate) {
      const start = Number(bytes.readBigUInt64LE(eventHeader.bytes));
      this.#place = { file: bytes.toString('utf8', eventHeader.bytes + 8), createdAt: 0, offset: start };
    } else if (type === logEvents.format) {
      this.#format = whole;
      this.#checksumBytes = checksumBytesOf(whole);
      this.#place = { file, createdAt: whole.readUInt32LE(0), offset };
      this.#firstCreatedAt ??= this.#place.createdAt;
    } else if (type === logEvents.heartbeat) this.#hasHeartbeat = true;
    else if (type !== logEvents.previousGtids) {
      const { length } = whole;
      this.#events.push({ type, bytes, length, place: { file, createdAt, offset: offset - length } });
    }
  }
}

/** The driver's own reader of binary logs knows no GTIDs, drops the bytes of row events and cannot wait for its consumer. */
function takeSocket({ connection }: MysqlLink): Duplex {
  const inner: unknown = Reflect.get(connection, 'connection');
  if (inner instanceof Object && 'stream' in inner && inner.stream instanceof Duplex)
    return inner.stream.removeAllListeners('data');
  throw new TypeError('the MySQL driver has no socket');
}

/** COM_BINLOG_DUMP_GTID. Sizes: packet header 4, command 1, flags 2, server id 4, then name, offset and GTIDs. */
function dumpCommand(known: GtidSet, from: LogPlace | null): Buffer {
  const name = Buffer.from(from?.file ?? '');
  const gtids = previousGtidsEvent(known, 0).subarray(eventHeader.bytes);
  const [start, middle] = [Buffer.alloc(15), Buffer.alloc(12)];
  start.writeUIntLE(start.length - 4 + name.length + middle.length + gtids.length, 0, 3);
  start.writeUInt8(0x1e, 4);
  // With 0 the server would not wait for new transactions.
  start.writeUInt32LE(1, 7);
  start.writeUInt32LE(name.length, 11);
  middle.writeBigUInt64LE(BigInt(from?.offset ?? 4));
  middle.writeUInt32LE(gtids.length, 8);
  return Buffer.concat([start, name, middle, gtids]);
}

/** Sizes in an error packet: mark 1, number 2, `#` and SQLSTATE 6, then the message. */
function endOf(packet: Buffer): Error {
  if (packet.readUInt8(0) !== 0xff) return new Error('the server has ended the stream');
  const fault = { errno: packet.readUInt16LE(1), sqlState: packet.toString('latin1', 4, 9) };
  return Object.assign(new Error(packet.toString('utf8', 9)), fault);
}
