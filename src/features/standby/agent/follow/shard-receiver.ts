import { linkedSignal } from '../../../../base/core/abort.ts';
import { compressedEvents } from '../../../../base/core/binary-log/compressed-events.ts';
import type { GtidEvent } from '../../../../base/core/binary-log/gtid-events.ts';
import { GtidRuns } from '../../../../base/core/binary-log/gtid-runs.ts';
import {
  bodyOf,
  logEvents,
  withoutChecksums,
  type LogEvent,
} from '../../../../base/core/binary-log/log-events.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import { colonAddress } from '../../../../base/core/model.ts';
import { sleep } from '../../../../base/core/timing.ts';
import { purgedGtids, waitForGtids } from '../../../../base/engines/mysql/replication/gtid.ts';
import { withMysql } from '../../../../base/engines/mysql/session/connection.ts';
import { ownSchemas } from '../../../../base/engines/mysql/user-tables.ts';
import { numberOf, textOf, type SqlAddress } from '../../../../base/engines/sql.ts';
import { gtidOf, unreadable } from '../../../../base/changes/rows/change-queue.ts';
import { LogStream, type LogServer } from '../../../../base/changes/log-stream.ts';
import type { FollowedShard } from '../../core/follow/protocol.ts';
import {
  cannotFollow,
  TransactionReader,
  type TransactionSink,
} from '../../core/follow/transaction-reader.ts';
import type { Peer } from '../../../../base/core/pairs/peer.ts';
import { frameKinds } from './frames.ts';
import { Receiver, slowCycleMs, type Reception } from './receiver.ts';
import { ShardArchive, type EventSource } from './shard-archive.ts';

/** What a server has answered when it was asked for its transactions. */
interface Look {
  readonly askedAt: number;
  readonly knownAt: number;
  /** Its time, by the follower's clock. */
  readonly at: number;
  readonly executed: GtidSet;
}

/** The log of a server, or the archive. */
interface Input {
  readonly stream: EventSource;
  /** The format description of its events. */
  readonly format: () => Buffer;
  readonly signal: AbortSignal;
  /** They have arrived, and are read from `next` on. */
  events: readonly LogEvent[];
  next: number;
}

/** The transactions that a server no longer has in its logs, as `executed`. */
interface Purged extends Look {
  readonly format: Buffer;
}

interface Connection extends LogServer, Input {
  /** The spool has all their transactions. They wait for the confirmation of the server. */
  looks: Look[];
}

const ownDatabases: ReadonlySet<string> = new Set(ownSchemas);
/** A new primary of a group may still be applying transactions of the former one. */
const backlogSeconds = 30;
const keptLooks = 100;
const commitMs = 5;
const keepAliveMs = 5000;
/** In ms; a spool that has taken nothing for so long is full. */
const fullMs = 60_000;

/**
 * Receives the transactions of a shard of the primary cluster. The log also has transactions that wait for acknowledgements,
 * which a failover would take back. So it takes only those that the server has shown in `gtid_executed`.
 */
export class ShardReceiver extends Receiver {
  readonly #shard: FollowedShard;
  readonly #sink: TransactionSink;
  readonly #archive: ShardArchive;
  #known: GtidSet;
  #added = new GtidRuns();
  #lost: string | null = null;
  /** From the first reading of the archive until the next mark. */
  #isCatchingUp = false;
  #flushingSince = Infinity;

  /** @param applied the position of the standby's shard */
  constructor(reception: Reception, shard: FollowedShard, applied: GtidSet, peer: Peer) {
    super(reception);
    const { spool } = reception;
    this.#shard = shard;
    this.#archive = new ShardArchive(peer, shard.source);
    this.#sink = {
      rows: (piece) => spool.addData(frameKinds.rows, piece),
      statement: (event) => spool.addData(frameKinds.statement, event),
    };
    this.#known = applied.union(GtidSet.parse(spool.last?.before ?? ''));
    for (const item of spool.tail) if (item.kind === 'transaction') this.#added.add(item);
  }

  /** Why the shard must be copied again. */
  get lost(): string | null {
    return this.#lost;
  }

  override get problem(): string | null {
    const problem = this.#lost ?? this.problemNow;
    return problem === null ? null : `shard ${String(this.#shard.source)} of the primary cluster: ${problem}`;
  }

  /** For rounds that wait until the whole break has arrived. If the disk cannot hold it, only a copy helps. */
  giveUpIfFull(): void {
    if (this.#isCatchingUp && performance.now() - this.#flushingSince > fullMs)
      this.#lost ??= `the disk of ${this.reception.directory} has no room for its archived binary logs`;
  }

  protected override async flush(signal: AbortSignal): Promise<void> {
    this.#flushingSince = performance.now();
    try {
      await super.flush(signal);
    } finally {
      this.#flushingSince = Infinity;
    }
  }

  protected async receive(parent: AbortSignal): Promise<void> {
    const { site } = this.reception;
    const { source } = this.#shard;
    const address = this.#lost === null ? site.addressOf(source) : null;
    if (address === null) {
      if (site.hasAnswered) this.problemNow = 'it has no primary';
      return site.bell.after(site.bell.rings, slowCycleMs, parent);
    }
    const linked = linkedSignal(parent);
    const { signal } = linked;
    // A primary that was lost says nothing.
    const untilReplaced = async (): Promise<void> => {
      while (site.confirmedAt(source, address) !== null)
        await site.bell.after(site.bell.rings, slowCycleMs, signal);
      linked.abort(new KlusterError('engine_sql', `${colonAddress(address)} is no longer its primary`));
    };
    const watching = untilReplaced().catch((error: unknown) => linked.abort(error));
    try {
      await this.#readArchive(await this.#connect(address, signal), signal);
    } catch (error) {
      if (!(error instanceof KlusterError && error.kind === 'standby_shard_lost')) throw error;
      this.#lost = error.message;
    } finally {
      linked.abort(new Error('the connection has ended'));
      linked.release();
      await watching;
    }
  }

  /** Follows the server's log. Returns only if the log begins too late. */
  #connect(address: SqlAddress, signal: AbortSignal): Promise<Purged> {
    return withMysql(address, signal, async (session) => {
      const server = { address: { ...address, keepAliveMs }, session, signal };
      const known = this.#received();
      const { executed } = await this.#look(server);
      if (!executed.contains(known) && !(await waitForGtids(session, known.toString(), backlogSeconds))) {
        // It must not have become a replica meanwhile.
        await this.#look(server);
        throw cannotFollow(`${colonAddress(address)} has lost transactions that the standby has received`);
      }
      const purged = GtidSet.parse(await purgedGtids(session));
      const stream = await LogStream.open(server, known.union(purged), null);
      const format = (): Buffer => stream.format;
      try {
        // A new look, because its times must be later than all purged transactions.
        if (!known.contains(purged))
          return { ...(await this.#look(server)), executed: purged, format: format() };
        return await this.#follow({ ...server, stream, format, events: [], next: 0, looks: [] });
      } finally {
        stream.close();
      }
    });
  }

  /** It writes no mark. As in any long backlog, the times of the transactions let the rounds go on. */
  async #readArchive(purged: Purged, signal: AbortSignal): Promise<void> {
    const wish = { received: () => this.#received(), purged: purged.executed };
    this.#isCatchingUp = true;
    await this.#archive.read(wish, signal, async (stream) => {
      const input = { stream, format: () => purged.format, signal, events: [], next: 0 };
      if (!(await this.#readUpTo(input, purged))) throw new RangeError('it has sent other transactions');
    });
    this.noteSuccess();
  }

  async #follow(connection: Connection): Promise<never> {
    const { site } = this.reception;
    const { signal } = connection;
    for (;;) {
      const [{ cycles }, nextAt] = [site, performance.now() + slowCycleMs];
      const look = await this.#look(connection);
      if (await this.#readUpTo(connection, look))
        connection.looks = [...connection.looks.slice(-keptLooks), look];
      // A transaction of the log is not committed yet, and later ones are.
      else {
        await sleep(commitMs, signal);
        continue;
      }
      this.noteSuccess();
      for (let { rings } = site.bell; ; { rings } = site.bell) {
        await this.#mark(connection);
        if (site.cycles !== cycles || performance.now() >= nextAt) break;
        await site.bell.after(rings, nextAt - performance.now(), signal);
      }
    }
  }

  async #look({ session, address }: LogServer): Promise<Look> {
    const { clocks, clock } = this.reception;
    const askedAt = clocks.now();
    const [row = {}] = await session.query(
      `SELECT CAST(UNIX_TIMESTAMP(NOW(6)) * 1000000 AS UNSIGNED) AS now, @@GLOBAL.gtid_executed AS executed,
              @@GLOBAL.super_read_only AS is_closed`,
    );
    const knownAt = clocks.now();
    if (numberOf(row, 'is_closed') === 1)
      throw new KlusterError('engine_sql', `its primary ${colonAddress(address)} is read-only`);
    clock.ahead = this.reception.site.aheadOf(this.#shard.source);
    clock.read(numberOf(row, 'now'), askedAt, knownAt);
    const at = Math.min(numberOf(row, 'now') - clock.offset, knownAt);
    return { askedAt, knownAt, at, executed: GtidSet.parse(textOf(row, 'executed')) };
  }

  async #mark(connection: Connection): Promise<void> {
    const { site, spool, clock } = this.reception;
    const confirmedAt = site.confirmedAt(this.#shard.source, connection.address) ?? 0;
    const look = connection.looks.findLast(({ askedAt }) => askedAt <= confirmedAt);
    if (look !== undefined) {
      const { at, knownAt, askedAt } = look;
      await this.#keepSegment(connection);
      spool.addItem({ kind: 'mark', at, knownAt, askedAt, offset: clock.offset });
      this.#isCatchingUp = false;
      connection.looks = connection.looks.filter((later) => later.askedAt > askedAt);
    }
    await this.flush(connection.signal);
  }

  #received(): GtidSet {
    this.#known = this.#known.union(this.#added.toSet());
    this.#added = new GtidRuns();
    return this.#known;
  }

  async #keepSegment({ format }: Input): Promise<void> {
    const { spool, clocks } = this.reception;
    if (!spool.needsSegment) return;
    await spool.begin({
      id: this.#shard.start,
      begunAt: clocks.now(),
      before: this.#received().toString(),
      format: withoutChecksums(format()).toString('base64'),
    });
  }

  /** False if it has met a transaction that the look does not have. */
  async #readUpTo(connection: Input, look: Look): Promise<boolean> {
    // The server waits while nobody takes its heartbeats.
    if (connection.next === connection.events.length)
      Object.assign(connection, { events: connection.stream.take(), next: 0 });
    for (let left = look.executed.subtract(this.#received()).size; left > 0;) {
      const event = connection.events[connection.next] ?? (await nextEvent(connection));
      if (event.type === logEvents.anonymous) throw unreadable(event, 'a transaction without a GTID');
      const gtid = gtidOf(event);
      if (gtid !== null && !look.executed.has(gtid.source, gtid.number)) return false;
      connection.next += 1;
      if (gtid === null) continue;
      if (this.reception.spool.needsSegment) await this.#keepSegment(connection);
      await this.#readTransaction(connection, { ...gtid, length: gtid.length - event.length }, look);
      left -= 1;
    }
    return true;
  }

  /** @param gtid with the length of the further events */
  async #readTransaction(connection: Input, gtid: GtidEvent, look: Look): Promise<void> {
    const { spool, clock, site } = this.reception;
    const from = spool.place;
    const reader = new TransactionReader(this.#sink, ownDatabases);
    for (let left = gtid.length; left > 0; connection.next += 1) {
      const event = connection.events[connection.next] ?? (await nextEvent(connection));
      if (gtidOf(event) !== null) throw unreadable(event, 'a transaction without an end');
      for (const bytes of event.type === logEvents.compressed
        ? compressedEvents(bodyOf(event))
        : [event.bytes]) {
        reader.read(bytes);
        if (spool.needsFlush) await this.flush(connection.signal);
      }
      left -= event.length;
    }
    reader.endPiece();
    const { source, number, committedAt } = gtid;
    // The time may be that of a former primary, whose clock was ahead.
    const at = Math.min(committedAt - clock.offset, look.at);
    const { knownAt } = look;
    spool.addItem({
      kind: 'transaction',
      at,
      knownAt,
      from,
      to: spool.place,
      source,
      number,
      ...reader.found,
    });
    this.#added.add(gtid);
    this.problemNow = null;
    site.noteTraffic();
  }
}

/** For a connection whose events are all read. */
async function nextEvent(connection: Input): Promise<LogEvent> {
  for (;;) {
    [connection.events, connection.next] = [connection.stream.take(), 0];
    const [event] = connection.events;
    if (event !== undefined) return event;
    await connection.stream.arrival();
  }
}
