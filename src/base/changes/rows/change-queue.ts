import { TransactionDecoder } from '../../core/binary-log/transaction-decoder.ts';
import { KlusterError } from '../../core/errors/kluster-error.ts';
import type { GtidSet } from '../../core/gtid-set.ts';
import type { LoggedStatement } from '../../core/binary-log/branch-steps.ts';
import { readGtidEvent, readTaggedGtidEvent, type GtidEvent } from '../../core/binary-log/gtid-events.ts';
import { GtidRuns } from '../../core/binary-log/gtid-runs.ts';
import {
  bodyOf,
  logEvents,
  rowEvents,
  type LogEvent,
  type LogPlace,
} from '../../core/binary-log/log-events.ts';
import { isUndone } from '../../core/binary-log/savepoints.ts';
import { readTableName, tableNumber, type RemoteTable } from './row-events.ts';

/** Which changes of a shard are needed. */
export interface WantedChanges<Table> {
  /** The transactions that the target has already. */
  readonly position: GtidSet;
  readonly tables: readonly Table[];
  /**
   * A table that only a copy in the other direction writes, or a database of such tables. Its transactions are skipped,
   * because they come from there.
   */
  readonly copiedBy?: { readonly database: string; readonly table?: string } | undefined;
  /**
   * For a position that was read without a lock on the tables: the transactions that had ended when the first row was read.
   * They must include the commit of each branch that was prepared before the position, or its changes would be missed.
   */
  readonly begun?: GtidSet;
}

/** Changed rows of a table, as the binary log has them. */
export interface ChangedRows<Table> {
  readonly table: Table;
  /** Describes the columns. */
  readonly map: LogEvent;
  readonly rows: LogEvent;
}

/** A transaction of the log. Each step of a branch (XA) is one. */
export interface Logged<Table> {
  readonly gtid: GtidEvent;
  readonly place: LogPlace;
  /** DDL, and other statements that are logged as text. */
  readonly statements: LoggedStatement[];
  /** Null: too many to keep, so they must be read again. */
  rows: ChangedRows<Table>[] | null;
  /** Counts the events that `RowFilter` finds. */
  readonly decoder: TransactionDecoder;
}

/** Transactions of the log that are finished together. */
export interface Decided<Table> {
  readonly gtids: readonly GtidEvent[];
  /** Null after a rollback. */
  readonly changes: Logged<Table> | null;
}

/** The rows of larger transactions are not kept in memory. */
const keptBytes = 16 * 1024 * 1024;

const keyOf = ({ database, table }: RemoteTable): string => `${database}\0${table}`;

/** Null if the event does not begin a transaction. */
export function gtidOf(event: LogEvent): GtidEvent | null {
  if (event.type === logEvents.gtid) return readGtidEvent(bodyOf(event));
  return event.type === logEvents.taggedGtid ? readTaggedGtidEvent(bodyOf(event)) : null;
}

/** Finds the changes of the wanted tables in the events of transactions. */
export class RowFilter<Table extends RemoteTable> {
  readonly #tables: ReadonlyMap<string, Table>;
  readonly #copiedBy: WantedChanges<Table>['copiedBy'];
  readonly #maps = new Map<number, Omit<ChangedRows<Table>, 'rows'>>();
  #isCopied = false;

  constructor({ tables, copiedBy }: WantedChanges<Table>) {
    this.#tables = new Map(tables.map((table) => [keyOf(table), table]));
    this.#copiedBy = copiedBy;
  }

  read(event: LogEvent): ChangedRows<Table> | null {
    if (event.type === logEvents.gtid || event.type === logEvents.taggedGtid) {
      this.#maps.clear();
      this.#isCopied = false;
    }
    if (event.type === logEvents.tableMap) this.#readMap(event);
    if (this.#isCopied || !rowEvents.has(event.type)) return null;
    const mapped = this.#maps.get(tableNumber(bodyOf(event)));
    return mapped === undefined ? null : { ...mapped, rows: event };
  }

  #readMap(map: LogEvent): void {
    const body = bodyOf(map);
    const name = readTableName(body);
    // A copy changes its position before any rows.
    if (name.database === this.#copiedBy?.database && name.table === (this.#copiedBy.table ?? name.table))
      this.#isCopied = true;
    const table = this.#tables.get(keyOf(name));
    if (table === undefined) this.#maps.delete(tableNumber(body));
    else this.#maps.set(tableNumber(body), { table, map });
  }
}

/**
 * Joins the events of a binary log to transactions, and holds these back until they are committed: the log also has
 * transactions that wait for acknowledgements, and prepared branches that wait for their decision.
 */
export class ChangeQueue<Table extends RemoteTable> {
  readonly #begun: GtidSet | undefined;
  readonly #filter: RowFilter<Table>;
  /** In the order of the log: all transactions that have begun, and are not in the position. */
  readonly #held = new Set<Logged<Table>>();
  readonly #prepared = new Map<string, Logged<Table>>();
  #open: Logged<Table> | null = null;
  #bytesLeft = 0;
  #changes = 0;
  #position: GtidSet;
  #seen: GtidSet;

  constructor(wanted: WantedChanges<Table>) {
    this.#begun = wanted.begun;
    this.#filter = new RowFilter(wanted);
    this.#position = wanted.position;
    this.#seen = wanted.position;
  }

  /** Includes all transactions that `take` has returned. */
  get position(): GtidSet {
    return this.#position;
  }

  /** The position, and the prepared branches that `take` has passed. */
  get seen(): GtidSet {
    return this.#seen;
  }

  /** The start of the first transaction that is not in the position; null if none has begun. */
  get firstHeld(): LogPlace | null {
    const [first] = this.#held;
    return first?.place ?? null;
  }

  /** @throws KlusterError binary_log_unreadable, RangeError */
  read(event: LogEvent): void {
    if (event.type === logEvents.anonymous) throw unreadable(event, 'a transaction without a GTID');
    if (event.type === logEvents.compressed)
      throw unreadable(event, 'a compressed transaction: binlog_transaction_compression must be OFF');
    this.#begin(event);
    const open = this.#open;
    const content = (open?.decoder ?? new TransactionDecoder()).read(
      event.type,
      bodyOf(event),
      this.#changes,
    );
    if (content.kind === 'gap') throw unreadable(event, 'a gap: its server could not write a change to it');
    if (open === null) return;
    const rows = this.#filter.read(event);
    if (rows !== null) this.#changes += 1;
    if (rows !== null && open.gtid.length > keptBytes) open.rows = null;
    else if (rows !== null) open.rows?.push(rows);
    else if (content.kind === 'statement') open.statements.push(content.statement);
    this.#bytesLeft -= event.length;
    if (this.#bytesLeft <= 0) this.#end(open);
  }

  /**
   * Removes the finished transactions, in the order of their commits.
   * @param executed the transactions that are committed on the server, or some of them
   * @throws KlusterError binary_log_unreadable
   */
  take(executed: GtidSet): readonly Decided<Table>[] {
    const found: Decided<Table>[] = [];
    const [seen, done] = [new GtidRuns(), new GtidRuns()];
    for (const logged of this.#held) {
      const { source, number } = logged.gtid;
      if (logged === this.#open || this.#seen.has(source, number) || !executed.has(source, number)) continue;
      seen.add(logged.gtid);
      const decided = this.#decide(logged);
      if (decided === null) continue;
      this.#held.delete(logged);
      for (const gtid of decided.gtids) done.add(gtid);
      found.push(decided);
    }
    this.#seen = this.#seen.union(seen.toSet());
    this.#position = this.#position.union(done.toSet());
    return found;
  }

  #begin(event: LogEvent): void {
    const gtid = gtidOf(event);
    if (gtid === null) return;
    if (this.#open !== null) throw unreadable(event, 'a transaction without an end');
    this.#open = {
      gtid,
      place: event.place,
      statements: [],
      rows: [],
      decoder: new TransactionDecoder(),
    };
    this.#changes = 0;
    this.#bytesLeft = gtid.length;
    this.#held.add(this.#open);
  }

  #end(open: Logged<Table>): void {
    const { undone } = open.decoder;
    if (undone.length > 0) open.rows &&= open.rows.filter((_, change) => !isUndone(undone, change));
    this.#open = null;
  }

  /** Null for a branch that waits for its decision. */
  #decide(logged: Logged<Table>): Decided<Table> | null {
    const { gtid } = logged;
    const { branch } = logged.decoder;
    const alone = { gtids: [gtid], changes: logged };
    if (branch === null) return alone;
    if (branch.step === 'prepare') {
      // Applications may wait for the position, so branches of other tables do not hold it back.
      if (logged.rows?.length === 0 && this.#begun === undefined) return alone;
      this.#prepared.set(branch.name, logged);
      return null;
    }
    const prepared = this.#prepared.get(branch.name);
    if (prepared === undefined) {
      if (this.#begun?.has(gtid.source, gtid.number) === false)
        throw unreadable(logged, 'the end of a transaction whose changes were not read');
      return alone;
    }
    this.#prepared.delete(branch.name);
    this.#held.delete(prepared);
    return { gtids: [prepared.gtid, gtid], changes: branch.step === 'commit' ? prepared : null };
  }
}

export const unreadable = ({ place }: { readonly place: LogPlace }, what: string): KlusterError =>
  new KlusterError(
    'binary_log_unreadable',
    `at byte ${String(place.offset)}, the binary log ${place.file} has ${what}`,
  );
