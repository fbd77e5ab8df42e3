import { KlusterError } from '../../core/errors/kluster-error.ts';
import type { GtidSet } from '../../core/gtid-set.ts';
import { statementText } from '../../core/binary-log/branch-steps.ts';
import { columnText, type ColumnKind } from '../../core/binary-log/column-text.ts';
import { readGtidEvent, readTaggedGtidEvent, type GtidEvent } from '../../core/binary-log/gtid-events.ts';
import { GtidRuns } from '../../core/binary-log/gtid-runs.ts';
import { logEvents, type LogEvent } from '../../core/binary-log/log-events.ts';
import { readRows, readTable, tableNumber, type LoggedTable } from '../../core/binary-log/row-events.ts';

/** A MySQL table whose changed rows are identified by their key. */
export interface FollowedTable {
  readonly database: string;
  readonly table: string;
  /** Columns of the key: positions in the table (from 0) and types. */
  readonly key: readonly { readonly place: number; readonly kind: ColumnKind }[];
}

/** The values of a key, in the text format of PostgreSQL. */
export type RowKey = readonly string[];
/** Keys without duplicates. */
export type RowKeys = ReadonlyMap<string, RowKey>;
export const keyText = (key: RowKey): string => JSON.stringify(key);

interface Transaction {
  readonly gtid: Pick<GtidEvent, 'source' | 'number'>;
  readonly keys: { readonly table: FollowedTable; readonly key: RowKey }[];
  branch: Branch | null;
  hasStatement: boolean;
}

/** The step of an XA branch in the current transaction of the log. */
interface Branch {
  readonly step: 'START' | 'COMMIT' | 'ROLLBACK';
  /** Name as in the log. Other clients than compute nodes can create branches too. */
  readonly name: string;
}

function branchOf(statement: string): Branch | null {
  const [, step, name] = /^XA (START|COMMIT|ROLLBACK) (.+)$/.exec(statement) ?? [];
  if (name === undefined || (step !== 'START' && step !== 'COMMIT' && step !== 'ROLLBACK')) return null;
  return { step, name };
}

/** Position in the last event of a prepared branch; marks a one-phase commit. */
const onePhaseAt = 0;

const nameOf = ({ database, table }: Pick<FollowedTable, 'database' | 'table'>): string =>
  `${database}\0${table}`;

/**
 * Collects the keys of changed rows from the events of a binary log. Changes of an XA branch count only after
 * its commit.
 */
export class ChangedKeys {
  readonly #followed: ReadonlyMap<string, FollowedTable>;
  readonly #keys = new Map<FollowedTable, Map<string, RowKey>>();
  readonly #done = new GtidRuns();
  readonly #tables = new Map<number, { readonly logged: LoggedTable; readonly followed: FollowedTable }>();
  readonly #prepared = new Map<string, Transaction>();
  readonly #strangers: Pick<GtidEvent, 'source' | 'number'>[] = [];
  #current: Transaction | null = null;
  #hasDefinitions = false;

  constructor(tables: readonly FollowedTable[]) {
    this.#followed = new Map(tables.map((table) => [nameOf(table), table]));
  }

  /** @throws KlusterError binary_log_unreadable, RangeError */
  read({ type, body }: LogEvent): void {
    switch (type) {
      case logEvents.gtid:
        return this.#begin(readGtidEvent(body));
      case logEvents.taggedGtid:
        return this.#begin(readTaggedGtidEvent(body));
      case logEvents.statement:
        return this.#readStatement(body);
      case logEvents.tableMap:
        return this.#readTable(body);
      case logEvents.rowsWritten:
      case logEvents.rowsUpdated:
      case logEvents.rowsDeleted:
        return this.#readRows(body, type === logEvents.rowsUpdated);
      case logEvents.xaPrepare:
        if (this.#current !== null && body.readUInt8(onePhaseAt) !== 0) this.#current.branch = null;
        return undefined;
      case logEvents.partiallyUpdated:
      case logEvents.compressed:
        throw new KlusterError(
          'binary_log_unreadable',
          'the binary log has compressed transactions or parts of JSON values: binlog_transaction_compression and binlog_row_value_options must be off',
        );
      default:
        return undefined;
    }
  }

  /** Call it after the last event. */
  end(): void {
    if (this.#current !== null) this.#finish(this.#current);
    this.#current = null;
  }

  /** Keys of inserted, updated and deleted rows; for updates also the former key. */
  keysOf(table: FollowedTable): RowKeys {
    return this.#keys.get(table) ?? new Map<string, RowKey>();
  }

  /** Transactions that have been read completely. */
  get done(): GtidSet {
    return this.#done.toSet();
  }

  /** Commits of branches that were prepared before the first event. */
  get strangers(): GtidSet {
    const runs = new GtidRuns();
    for (const gtid of this.#strangers) runs.add(gtid);
    return runs.toSet();
  }

  /** Whether the log contains DDL statements. */
  get hasDefinitions(): boolean {
    return this.#hasDefinitions;
  }

  #begin({ source, number }: GtidEvent): void {
    this.end();
    this.#tables.clear();
    this.#current = { gtid: { source, number }, keys: [], branch: null, hasStatement: false };
  }

  #readStatement(body: Buffer): void {
    if (this.#current === null || this.#current.hasStatement) return;
    this.#current.hasStatement = true;
    const statement = statementText(body);
    this.#current.branch = branchOf(statement);
    if (this.#current.branch === null && statement !== 'BEGIN') this.#hasDefinitions = true;
  }

  #readTable(body: Buffer): void {
    const logged = readTable(body);
    const followed = this.#followed.get(nameOf(logged));
    if (followed === undefined) this.#tables.delete(tableNumber(body));
    else this.#tables.set(tableNumber(body), { logged, followed });
  }

  #readRows(body: Buffer, isUpdate: boolean): void {
    const table = this.#tables.get(tableNumber(body));
    if (table === undefined || this.#current === null) return;
    const { logged, followed } = table;
    const wanted = followed.key.map(({ place }) => place);
    for (const values of readRows(body, logged, { wanted, isUpdate })) {
      const key = followed.key.map(({ kind }, index) => {
        const value = values[index];
        if (value === null || value === undefined) throw new RangeError('a key in the binary log is NULL');
        return columnText(value.bytes, value.form, kind);
      });
      this.#current.keys.push({ table: followed, key });
    }
  }

  #finish(transaction: Transaction): void {
    const { branch, gtid } = transaction;
    if (branch === null) {
      this.#take(transaction);
    } else if (branch.step === 'START') {
      this.#prepared.set(branch.name, transaction);
    } else {
      const prepared = this.#prepared.get(branch.name);
      this.#prepared.delete(branch.name);
      if (prepared === undefined) this.#strangers.push(gtid);
      else if (branch.step === 'COMMIT') this.#take(prepared);
      else this.#done.add(prepared.gtid);
      this.#done.add(gtid);
    }
  }

  #take({ gtid, keys }: Transaction): void {
    for (const { table, key } of keys) {
      const known = this.#keys.get(table) ?? new Map<string, RowKey>();
      known.set(keyText(key), key);
      this.#keys.set(table, known);
    }
    this.#done.add(gtid);
  }
}
