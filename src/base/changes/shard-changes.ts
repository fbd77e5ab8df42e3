import {
  ChangeQueue,
  gtidOf,
  RowFilter,
  unreadable,
  type ChangedRows,
  type Logged,
  type WantedChanges,
} from './rows/change-queue.ts';
import type { GtidEvent } from '../core/binary-log/gtid-events.ts';
import type { LogPlace } from '../core/binary-log/log-events.ts';
import { isUndone } from '../core/binary-log/savepoints.ts';
import { KlusterError } from '../core/errors/kluster-error.ts';
import { GtidSet } from '../core/gtid-set.ts';
import { colonAddress, type HostPort } from '../core/model.ts';
import { EngineSqlError } from '../engines/sql-error.ts';
import type { SqlAddress } from '../engines/sql.ts';
import { withMysql } from '../engines/mysql/session/connection.ts';
import { executedGtids, purgedGtids, waitForGtids } from '../engines/mysql/replication/gtid.ts';
import type { ChangeSource, ChangeWriter, Read } from './pipeline/follow.ts';
import { LogStream, type LogServer } from './log-stream.ts';
import type { TableName } from '../engines/mysql/user-tables.ts';

/** A prepared branch and its decision end together, with two GTIDs. */
export type ShardWriter<Table> = ChangeWriter<ChangedRows<Table>, readonly GtidEvent[]>;

interface Wanted<Table> extends WantedChanges<Table> {
  /** The reader ends with exactly these transactions, except for prepared branches whose decision is not among them. */
  readonly until?: GtidSet | null;
}

/** A new primary of a group may still be applying transactions of the former one. */
const backlogSeconds = 60;

/**
 * By server: how far its logs were read, with a position that includes all transactions before this place. Readers are often
 * ended and started again, and the server would search a log of up to 256 MiB each time.
 */
const places = new Map<string, { readonly place: LogPlace; readonly position: GtidSet }>();

/**
 * Reads the changes of tables from the primary of a shard, on any machine. Only committed transactions are passed on, so a
 * failover cannot undo any of them; the new primary has the same GTIDs, and a new reader continues there.
 */
export class ShardChanges<Table extends TableName> implements ChangeSource<
  ChangedRows<Table>,
  readonly GtidEvent[]
> {
  readonly #server: LogServer;
  readonly #wanted: Wanted<Table>;
  readonly #stream: LogStream;
  readonly #queue: ChangeQueue<Table>;

  private constructor(server: LogServer, wanted: Wanted<Table>, stream: LogStream) {
    this.#server = server;
    this.#wanted = wanted;
    this.#stream = stream;
    this.#queue = new ChangeQueue(wanted);
  }

  /** @throws KlusterError move_interrupted, binary_log_unreadable */
  static with<Table extends TableName, T>(
    address: SqlAddress,
    wanted: Wanted<Table>,
    signal: AbortSignal,
    work: (changes: ShardChanges<Table>) => Promise<T>,
  ): Promise<T> {
    return withMysql(address, signal, async (session) => {
      const { position } = wanted;
      const name = colonAddress(address);
      if (!(await waitForGtids(session, position.toString(), backlogSeconds)))
        throw new KlusterError('move_interrupted', `${name} has lost transactions that were copied already`);
      if (!position.contains(GtidSet.parse(await purgedGtids(session))))
        throw new KlusterError(
          'binary_log_unreadable',
          `${name} has deleted binary logs whose changes were not copied yet`,
        );
      const server = { address, session, signal };
      const stream = (await resumed(server, position)) ?? (await LogStream.open(server, position, null));
      return stream.use(() => work(new ShardChanges(server, wanted, stream)));
    });
  }

  /** The format description event, which a server needs to apply row events. */
  get format(): Buffer {
    return this.#stream.format;
  }

  isAt(server: HostPort): boolean {
    return colonAddress(server) === colonAddress(this.#server.address);
  }

  /** Includes all transactions that were passed to a writer. */
  get position(): GtidSet {
    return this.#queue.position;
  }

  /** @throws KlusterError binary_log_unreadable */
  async read(writer: ShardWriter<Table>): Promise<Read> {
    const { until = null } = this.#wanted;
    const executed = GtidSet.parse(await executedGtids(this.#server.session));
    const hasNew = await this.#readUpTo(until === null ? executed : executed.intersect(until), writer);
    // `until` may come from a replica, which can be ahead of the commits of its primary, or have transactions of its own.
    if (until !== null && (executed.contains(until) || !until.contains(executed))) return 'last';
    return hasNew ? 'some' : 'nothing';
  }

  /** Waits until these transactions are committed, so that `read` passes them on. False if the time is over. */
  awaitCommits(gtids: GtidSet, seconds: number): Promise<boolean> {
    return waitForGtids(this.#server.session, gtids.toString(), seconds);
  }

  /** Lets the next reader of this server begin here. */
  release(): void {
    const place = this.#queue.firstHeld ?? this.#stream.place;
    places.set(colonAddress(this.#server.address), { place, position: this.position });
  }

  async #readUpTo(executed: GtidSet, writer: ShardWriter<Table>): Promise<boolean> {
    const hasNew = !this.#queue.seen.contains(executed);
    for (;;) {
      for (const event of this.#stream.take()) this.#queue.read(event);
      for (const { gtids, changes } of this.#queue.take(executed)) {
        if (changes !== null) {
          await writer.begin({ ...changes.gtid, statements: changes.statements });
          await (changes.rows === null ? this.#readAgain(changes, writer) : writer.change(changes.rows));
        }
        await writer.end?.(gtids);
      }
      if (this.#queue.seen.contains(executed)) return hasNew;
      await this.#stream.arrival();
    }
  }

  /** Only its last event tells whether a transaction was committed, and a large one does not fit into memory until then. */
  async #readAgain(logged: Logged<Table>, writer: ShardWriter<Table>): Promise<void> {
    const { source, number, length } = logged.gtid;
    const filter = new RowFilter(this.#wanted);
    const stream = await LogStream.open(this.#server, GtidSet.empty, logged.place);
    await stream.use(async () => {
      for (let read = 0, change = 0; read < length;) {
        await stream.arrival();
        for (const event of stream.take()) {
          if (read >= length) break;
          const first = read === 0 ? gtidOf(event) : logged.gtid;
          if (first?.source !== source || first.number !== number)
            throw unreadable(logged, 'another transaction than before');
          read += event.length;
          const rows = filter.read(event);
          if (rows === null) continue;
          if (!isUndone(logged.decoder.undone, change)) await writer.change([rows]);
          change += 1;
        }
      }
    });
  }
}

/** A stream from the place at which an earlier reader has ended; null if this place is of no use. */
async function resumed(server: LogServer, position: GtidSet): Promise<LogStream | null> {
  const last = places.get(colonAddress(server.address));
  if (last === undefined || !position.contains(last.position)) return null;
  const stream = await LogStream.open(server, position, last.place).catch((error: unknown) => {
    // The log may have been deleted.
    if (error instanceof EngineSqlError && !error.connectionLost) return null;
    throw error;
  });
  if (stream?.firstCreatedAt === last.place.createdAt) return stream;
  stream?.close();
  return null;
}
