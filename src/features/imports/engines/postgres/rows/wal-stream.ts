import type { Pgoutput } from 'pg-logical-replication';
import { whenAborted } from '../../../../../base/core/timing.ts';
import type { PostgresLink } from '../../../../../base/engines/postgres/connection.ts';
import { quoteIdentifier } from '../../../../../base/engines/postgres/quote.ts';
import { deadlineError, sqlError } from '../../../../../base/engines/sql-error.ts';
import { numberOf, type SqlSession } from '../../../../../base/engines/sql.ts';
import { startPeriodic } from '../../../../../base/system/periodic.ts';
import { lsnText, type Lsn } from '../../../core/rows/snapshot.ts';
import { sourceUrl, type SourceAddress } from '../../../../../base/core/imports/source-address.ts';
import { withSource } from '../source-connection.ts';
import { pgoutputReader } from './pgoutput.ts';
import { rowSettings, sourceFault } from './source-tables.ts';

/** `passed`: the source has sent all transactions that were committed before this place. */
export type WalMessage = Pgoutput.Message | { readonly tag: 'passed'; readonly lsn: Lsn };

export interface Received {
  readonly message: WalMessage;
  /** An estimate of its memory. */
  readonly bytes: number;
}

/** Beyond this the socket is not read, so the source waits. */
const mostQueuedBytes = 4 * 1024 * 1024;
const bytesOfMessage = 200;
/** In ms; far below wal_sender_timeout. */
const statusMs = 1000;
const silenceMs = 90_000;
/** While it skips a large transaction, the source answers only after half of this time (walsender.c, WalSndUpdateProgress). */
const settings = { ...rowSettings, wal_sender_timeout: '60s' };
/** The bytes that begin the messages of the replication protocol (PostgreSQL manual, "Streaming Replication Protocol"). */
const code = { copyData: 0x64, walData: 0x77, keepAlive: 0x6b, status: 0x72 } as const;
const walHeaderBytes = 25;

/**
 * The messages of a logical replication slot. The library's own service is not used: it confirms one byte more than it is
 * told, and on a timer also changes that are not applied yet.
 */
export class WalStream {
  readonly #link: PostgresLink;
  readonly #server: string;
  readonly #read = pgoutputReader();
  /** Of the source's clock, in ms. */
  #clockOffset = 0;
  #queue: (Received | undefined)[] = [];
  #first = 0;
  #queuedBytes = 0;
  #passed = 0n;
  #confirmed = 0n;
  #isStarted = false;
  #heardAt = performance.now();
  #failure: { readonly error: unknown } | null = null;
  #wake: (() => void) | null = null;

  private constructor(link: PostgresLink, address: SourceAddress) {
    this.#link = link;
    this.#server = `the source ${sourceUrl(address)}`;
  }

  /** @param slot its name is also that of the publication */
  static with<T>(
    address: SourceAddress,
    slot: { readonly name: string; readonly from: Lsn },
    signal: AbortSignal,
    work: (stream: WalStream) => Promise<T>,
  ): Promise<T> {
    const run = async (session: SqlSession, link: PostgresLink): Promise<T> => {
      const stream = new WalStream(link, address);
      await stream.#start(session, slot.name, slot.from);
      const stopListening = whenAborted(signal, () => stream.#fail(signal.reason));
      const status = startPeriodic({ intervalMs: statusMs, work: async () => stream.#keepAlive() });
      try {
        return await work(stream);
      } finally {
        stopListening();
        await status.stop();
      }
    };
    return withSource(address, signal, run, { replication: true, settings });
  }

  /** The time on the source, in ms since 1970. */
  get now(): number {
    return Date.now() + this.#clockOffset;
  }

  /** The next message, if it has arrived. Throws if the connection has ended. */
  peek(): Received | undefined {
    if (this.#failure !== null) throw this.#failure.error;
    return this.#queue[this.#first];
  }

  /** Goes on to the next message. */
  drop(): void {
    this.#queuedBytes -= this.#queue[this.#first]?.bytes ?? 0;
    this.#queue[this.#first] = undefined;
    this.#first += 1;
    if (this.#first * 2 >= this.#queue.length)
      [this.#queue, this.#first] = [this.#queue.slice(this.#first), 0];
    const { stream } = this.#link.client.connection;
    if (this.#queuedBytes < mostQueuedBytes / 2 && stream.isPaused()) stream.resume();
  }

  /** Resolves when something happens, at the latest after a second. */
  arrival(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  /** Lets the source remove the WAL before this place. */
  confirm(lsn: Lsn): void {
    this.#confirmed = lsn;
    this.#sendStatus(false);
  }

  async #start(session: SqlSession, name: string, from: Lsn): Promise<void> {
    const [server = {}] = await session.query(
      "SELECT extract(epoch FROM clock_timestamp()) * 1000 AS now, current_setting('server_version_num') AS version",
    );
    this.#clockOffset = numberOf(server, 'now') - Date.now();
    this.#confirmed = from;
    const { client } = this.#link;
    client.connection.on('copyData', ({ chunk }: { readonly chunk: Buffer }) => {
      try {
        this.#receive(chunk);
      } catch (error) {
        this.#fail(error);
      }
    });
    // For the marks of `markWal`. PostgreSQL 13 has no such option, but sends empty transactions.
    const messages = numberOf(server, 'version') >= 140_000 ? ", messages 'true'" : '';
    const options = `proto_version '1', publication_names '${quoteIdentifier(name)}'${messages}`;
    const ended = (error: unknown): void =>
      this.#fail(sourceFault(sqlError(this.#server, 'replication', error)));
    client
      .query(`START_REPLICATION SLOT ${quoteIdentifier(name)} LOGICAL ${lsnText(from)} (${options})`)
      .then(() => ended(new Error('the server has ended it')), ended);
    client.connection.once('replicationStart', () => {
      this.#isStarted = true;
    });
  }

  /** The driver uses the chunk's memory again, so it is read at once. */
  #receive(chunk: Buffer): void {
    this.#heardAt = performance.now();
    if (chunk[0] === code.walData) {
      this.#add(this.#read(chunk.subarray(walHeaderBytes)), chunk.length);
    } else if (chunk[0] === code.keepAlive) {
      const lsn = chunk.readBigUInt64BE(1);
      if (lsn <= this.#passed) return;
      this.#passed = lsn;
      this.#add({ tag: 'passed', lsn }, 0);
    }
  }

  #add(message: WalMessage, length: number): void {
    const bytes = length + bytesOfMessage;
    this.#queue.push({ message, bytes });
    this.#queuedBytes += bytes;
    if (this.#queuedBytes >= mostQueuedBytes) this.#link.client.connection.stream.pause();
    this.#wakeReader();
  }

  #wakeReader(): void {
    this.#wake?.();
    this.#wake = null;
  }

  #fail(error: unknown): void {
    this.#failure ??= { error };
    this.#link.cut();
    this.#wakeReader();
  }

  #keepAlive(): void {
    if (this.#link.client.connection.stream.isPaused()) this.#heardAt = performance.now();
    if (performance.now() - this.#heardAt > silenceMs)
      this.#fail(deadlineError(this.#server, 'replication', silenceMs));
    this.#sendStatus(true);
    this.#wakeReader();
  }

  #sendStatus(wantsReply: boolean): void {
    if (!this.#isStarted || this.#failure !== null) return;
    const status = Buffer.alloc(39);
    status.writeUInt8(code.copyData, 0);
    status.writeUInt32BE(status.length - 1, 1);
    status.writeUInt8(code.status, 5);
    // Received, flushed and applied. The time stays 0.
    status.writeBigUInt64BE(this.#passed > this.#confirmed ? this.#passed : this.#confirmed, 6);
    status.writeBigUInt64BE(this.#confirmed, 14);
    status.writeBigUInt64BE(this.#confirmed, 22);
    status.writeUInt8(wantsReply ? 1 : 0, 38);
    this.#link.client.connection.stream.write(status);
  }
}
