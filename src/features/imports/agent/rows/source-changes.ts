import type { Pgoutput } from 'pg-logical-replication';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { ChangeSource, ChangeWriter, Read } from '../../../../base/changes/pipeline/follow.ts';
import { shownName } from '../../core/plan.ts';
import type { PartialRow, Row } from '../../core/rows/net-changes.ts';
import { parseLsn, type Commit, type Lsn, type Snapshot } from '../../core/rows/snapshot.ts';
import { copiedColumns, type SourceTable } from '../../core/source-table.ts';
import type { Position } from '../../engines/postgres/rows/position.ts';
import type { TargetTable } from '../../engines/postgres/rows/target-tables.ts';
import type { WalMessage, WalStream } from '../../engines/postgres/rows/wal-stream.ts';

export type RowChange =
  /** Without `before` it is an insert, without `after` a delete. */
  | { readonly table: TargetTable; readonly before: PartialRow | null; readonly after: PartialRow | null }
  | { readonly truncated: readonly TargetTable[] };

export interface FollowedTable {
  readonly table: TargetTable;
  /** That of its copy. */
  readonly snapshot: Snapshot;
}

/** Lets the cluster stand at the rows that a snapshot of the source sees. */
export interface Halt {
  readonly snapshot: Pick<Snapshot, 'sees'>;
  /** While this is true, no transaction is passed on that the snapshot does not see. */
  isHolding: boolean;
  /**
   * Tables that a transaction has changed which the snapshot sees, but which came after the halt. Transactions do not always
   * become visible in the order of the WAL.
   */
  readonly late: Set<TargetTable>;
}

/** The table had another definition at a change than its copy has. */
export class UnfitChange extends KlusterError {
  readonly oid: number;

  constructor(table: SourceTable, difference: string) {
    super('import_source_changed', `the table ${shownName(table)} of the source ${difference}`);
    this.oid = table.oid;
  }
}

/** A round ends with the next transaction beyond this size, and in the middle of one at twice this size. */
const roundBytes = 2 * 1024 * 1024;

type Tuple = Readonly<Record<string, string | null | undefined>>;
type RowMessage = Pgoutput.MessageInsert | Pgoutput.MessageUpdate | Pgoutput.MessageDelete;

function rowChange(table: TargetTable, message: RowMessage, fills: Row): RowChange {
  const sent = table.columns.length - fills.length;
  const valuesOf = (tuple: Tuple): PartialRow =>
    table.columns.map(({ name }, place) => (place < sent ? tuple[name] : fills[place - sent]));
  if (message.tag === 'insert') return { table, before: null, after: valuesOf(message.new) };
  const old = message.old ?? message.key;
  if (message.tag === 'delete') return { table, before: valuesOf(old ?? {}), after: null };
  const after = valuesOf(message.new);
  // The old key is sent only if it changes.
  return { table, before: old === null ? after : valuesOf(old), after };
}

function differenceOf(table: SourceTable, relation: Pgoutput.MessageRelation): string | undefined {
  if (relation.schema !== table.schema || relation.name !== table.name)
    return `is now called ${shownName(relation)}`;
  const generated = new Set(table.columns.filter((column) => column.isGenerated).map(({ name }) => name));
  const sent = relation.columns.filter(({ name }) => !generated.has(name));
  const copied = copiedColumns(table);
  const other = copied.find(({ name, typeOid, typeModifier, fill }, place) => {
    const column = sent[place];
    if (column === undefined) return fill === undefined;
    return column.name !== name || column.typeOid >>> 0 !== typeOid || column.typeMod !== typeModifier;
  });
  if (other !== undefined) return `no longer has the column ${other.name} as it was`;
  if (sent.length > copied.length) return `has the new column ${sent.at(-1)?.name ?? ''}`;
  const isIdentified =
    relation.replicaIdentity === 'full' || relation.keyColumns.join('\0') === table.key?.join('\0');
  return isIdentified ? undefined : 'has another key or replica identity';
}

/** The changes of the source that the copied rows do not contain, each once. */
export class SourceChanges implements ChangeSource<RowChange, never> {
  halt: Halt | null = null;
  transactions = 0;
  readonly #stream: WalStream;
  readonly #tables: ReadonlyMap<number, FollowedTable>;
  readonly #fills = new WeakMap<Pgoutput.MessageRelation, Row>();
  /** Where the former follower has ended. */
  readonly #start: Position;
  #lsn: Lsn;
  #open: (Commit & { readonly committedAt: number; changes: number }) | null = null;
  /** Commit time of the oldest transaction that was read and is not stored, in ms. */
  #waitingSince: number | null = null;

  constructor(stream: WalStream, tables: readonly FollowedTable[], start: Position) {
    this.#stream = stream;
    this.#tables = new Map(tables.map((one) => [one.table.source.oid, one]));
    this.#start = start;
    this.#lsn = start.lsn;
  }

  /** Behind the last change that was passed on. */
  get position(): Position {
    const [open, former] = [this.#open, this.#start.begun];
    // The source may be sending again what the former follower has applied.
    if (former !== null && this.#lsn <= former.lsn && (open === null || open.changes < former.changes))
      return { lsn: this.#lsn, begun: former };
    return { lsn: this.#lsn, begun: open && { lsn: open.lsn, changes: open.changes } };
  }

  get lagMs(): number {
    const next = this.#stream.peek()?.message;
    const since = this.#waitingSince ?? (next?.tag === 'begin' ? Number(next.commitTime) / 1000 : null);
    return since === null ? 0 : Math.max(0, Math.round(this.#stream.now - since));
  }

  /** Waits for a moment if nothing has arrived. A TRUNCATE gets a round of its own. `last`: it stands at the halt. */
  async read(writer: ChangeWriter<RowChange, never>): Promise<Read> {
    if (this.#stream.peek() === undefined) await this.#stream.arrival();
    let [bytes, read]: [number, Read] = [0, 'nothing'];
    while (bytes < (this.#open === null ? roundBytes : 2 * roundBytes)) {
      const next = this.#stream.peek();
      if (next === undefined) {
        if (this.#open === null) break;
        await this.#stream.arrival();
        continue;
      }
      const { message } = next;
      if (message.tag === 'begin' && this.#isHeld(message)) return 'last';
      if (message.tag === 'truncate' && read === 'some') break;
      this.#stream.drop();
      bytes += next.bytes;
      if (message.tag !== 'passed') read = 'some';
      const change = this.#take(message);
      if (change !== undefined) await writer.change([change]);
      if (message.tag === 'commit') this.transactions += 1;
      if (message.tag === 'truncate') break;
    }
    return read;
  }

  release(): void {
    this.#stream.confirm(this.#lsn);
    this.#waitingSince = this.#open?.committedAt ?? null;
  }

  #isHeld(begin: Pgoutput.MessageBegin): boolean {
    return this.halt?.isHolding === true && !this.halt.snapshot.sees(commitOf(begin));
  }

  #take(message: WalMessage): RowChange | undefined {
    switch (message.tag) {
      case 'begin':
        this.#open = { ...commitOf(message), committedAt: Number(message.commitTime) / 1000, changes: 0 };
        this.#waitingSince ??= this.#open.committedAt;
        break;
      case 'commit':
        this.#open = null;
        this.#lsn = parseLsn(message.commitEndLsn ?? '');
        break;
      case 'passed':
        if (this.#open === null && message.lsn > this.#lsn) this.#lsn = message.lsn;
        break;
      case 'insert':
      case 'update':
      case 'delete': {
        const [table] = this.#needing([message.relation]);
        return table && rowChange(table, message, this.#fillsFor(table.source, message.relation));
      }
      case 'truncate':
        return { truncated: this.#needing(message.relations) };
      case 'relation':
      case 'message':
      case 'origin':
      case 'type':
        break;
    }
    return undefined;
  }

  /** Counts a change, and returns those of its tables that do not have it yet. */
  #needing(relations: readonly Pgoutput.MessageRelation[]): readonly TargetTable[] {
    const [open, former] = [this.#open, this.#start.begun];
    if (open === null) throw new TypeError('the source has sent a change outside of a transaction');
    open.changes += 1;
    if (open.lsn === former?.lsn && open.changes <= former.changes) return [];
    const tables: TargetTable[] = [];
    for (const { relationOid } of relations) {
      const followed = this.#tables.get(relationOid >>> 0);
      if (followed !== undefined && !followed.snapshot.sees(open)) tables.push(followed.table);
    }
    if (this.halt?.isHolding === false && this.halt.snapshot.sees(open))
      for (const table of tables) this.halt.late.add(table);
    return tables;
  }

  /**
   * The values of the last columns, which the table has got after a change. Its relation describes the table as it was then.
   * @throws UnfitChange
   */
  #fillsFor(table: SourceTable, relation: Pgoutput.MessageRelation): Row {
    const known = this.#fills.get(relation);
    if (known !== undefined) return known;
    const difference = differenceOf(table, relation);
    if (difference !== undefined) throw new UnfitChange(table, difference);
    const fills = copiedColumns(table)
      .filter(({ name }) => !relation.columns.some((sent) => sent.name === name))
      .map(({ fill }) => fill ?? null);
    this.#fills.set(relation, fills);
    return fills;
  }
}

const commitOf = ({ xid, commitLsn }: Pgoutput.MessageBegin): Commit => ({
  xid,
  lsn: parseLsn(commitLsn ?? ''),
});
