import type { LoggedStatement } from '../../../../base/core/binary-log/branch-steps.ts';
import { bodyOf } from '../../../../base/core/binary-log/log-events.ts';
import { copiesDatabase, oldTablesDatabase } from '../../../../base/engines/mysql/user-tables.ts';
import type { ChangedRows } from '../../../../base/changes/rows/change-queue.ts';
import { keyText, rowImages } from '../../../../base/changes/rows/changed-keys.ts';
import { mayDefine } from '../../../../base/changes/rows/definitions.ts';
import { readColumnForms } from '../../../../base/changes/rows/row-events.ts';
import { storedText } from '../../../../base/changes/rows/stored-value.ts';
import type { ChangeWriter, Transaction } from '../../../../base/changes/pipeline/follow.ts';
import type { LoggedKey } from '../../engines/postgres/way-back/changed-keys.ts';
import type { LoggedColumn, Part } from '../../engines/postgres/way-back/cluster-tables.ts';
import type { LoggedPart } from './cluster-logs.ts';

const mostKeys = 5000;
const mostBytes = 2 * 1024 * 1024;

/** Statements after which a table can have other rows, as when a compute node replaces it for TRUNCATE. */
const replacing = /\b(?:RENAME|TRUNCATE|DROP\s+(?:TABLE|DATABASE|SCHEMA)|TABLESPACE|PARTITION)\b/i;

const isOfMove = ({ text }: LoggedStatement): boolean =>
  [copiesDatabase, oldTablesDatabase].some((database) => text.includes(`\`${database}\`.`));

/** @throws RangeError, SyntaxError if the event does not fit the table as it is now */
function keysOf(changed: ChangedRows<LoggedPart>, isLate: boolean): readonly LoggedKey[] {
  const { part, shard } = changed.table;
  if (readColumnForms(bodyOf(changed.map)).length !== part.width)
    throw new RangeError('the table had other columns');
  const wanted = [...part.key, ...part.finders].flatMap(({ places }) => places);
  const images = [...rowImages(changed, wanted)];
  const bytes = Math.ceil(changed.rows.length / images.length);
  return images.map(({ isFormer, values }) => {
    const textOf = ({ places, type }: LoggedColumn): string | null => {
      const value = places.map((place) => values[wanted.indexOf(place)] ?? null).find((one) => one !== null);
      return value === undefined ? null : storedText(value, type);
    };
    const key = part.key.map((column) => textOf(column) ?? '');
    // The old database does not have the number, but it has the row as it was before its first change.
    const former = isFormer && part.isNumbered ? part.finders.map(textOf) : null;
    return { part, shard, key, old: part.isNumbered ? former : key, bytes, isLate };
  });
}

/** OIDs of the tables of which only some partitions have a primary key. A row that moves there has no single key. */
function mixedTables(parts: readonly Part[]): ReadonlySet<number> {
  const numbered = new Set(parts.filter(({ isNumbered }) => isNumbered).map(({ old }) => old.oid));
  return new Set(
    parts.flatMap(({ old, isNumbered }) => (!isNumbered && numbered.has(old.oid) ? old.oid : [])),
  );
}

export interface Collecting {
  readonly parts: readonly Part[];
  /** @returns the parts with keys that another shard has logged before */
  readonly store: (keys: readonly LoggedKey[]) => Promise<readonly Part[]>;
}

/** Takes from the logs of one round which rows have changed, and for which tables they do not tell this. */
export class KeyCollector implements ChangeWriter<ChangedRows<LoggedPart>, unknown> {
  /** OIDs of the old tables whose rows must all be read in this round. */
  readonly stale: Set<number>;
  /** The same for the next round. */
  readonly staleLater = new Set<number>();
  /** Whether the snapshot of the round has been taken. */
  isLate = false;
  /** Whether the definition of a table may have changed. */
  hasDefinitions = false;
  readonly #collecting: Collecting;
  readonly #trustsMoves: boolean;
  readonly #mixed: ReadonlySet<number>;
  readonly #keys = new Map<string, LoggedKey>();
  #bytes = 0;

  /** @param trustsMoves false if a table may have been on a shard whose log is not read */
  constructor(collecting: Collecting, stale: Iterable<number>, trustsMoves: boolean) {
    this.#collecting = collecting;
    this.stale = new Set(stale);
    this.#trustsMoves = trustsMoves;
    this.#mixed = mixedTables(collecting.parts);
  }

  get isEmpty(): boolean {
    return this.#keys.size === 0 && this.stale.size === 0;
  }

  begin({ statements }: Transaction): void {
    for (const statement of statements)
      for (const part of this.#collecting.parts.filter((one) => mayDefine(statement, one))) {
        this.hasDefinitions = true;
        if (isOfMove(statement) ? !this.#trustsMoves : replacing.test(statement.text)) this.#doubt(part);
      }
  }

  async change(changes: readonly ChangedRows<LoggedPart>[]): Promise<void> {
    for (const changed of changes) {
      const { part } = changed.table;
      if (this.#mixed.has(part.old.oid)) this.#doubt(part);
      if (!this.isLate && this.stale.has(part.old.oid)) continue;
      try {
        for (const key of keysOf(changed, this.isLate)) this.#add(key);
      } catch (error) {
        if (!(error instanceof RangeError || error instanceof SyntaxError)) throw error;
        this.hasDefinitions = true;
        this.#doubt(part);
      }
      if (this.#keys.size >= mostKeys || this.#bytes >= mostBytes) await this.flush();
    }
  }

  async flush(): Promise<void> {
    const keys = [...this.#keys.values()];
    this.#keys.clear();
    this.#bytes = 0;
    for (const part of keys.length === 0 ? [] : await this.#collecting.store(keys)) this.#doubtOrder(part);
  }

  #add(logged: LoggedKey): void {
    const { part, key, old, shard, bytes, isLate } = logged;
    const id = `${String(part.old.oid)} ${String(part.number)} ${keyText(key)}`;
    const first = this.#keys.get(id);
    if (first === undefined)
      this.#bytes += (old ?? []).reduce((sum, cell) => sum + (cell?.length ?? 0), id.length);
    else if (first.shard !== shard) this.#doubtOrder(part);
    this.#keys.set(
      id,
      first === undefined ? logged : { ...first, bytes: Math.max(first.bytes, bytes), isLate },
    );
  }

  /** A row has changed before and after a move. The logs of two shards do not tell which change was the first. */
  #doubtOrder(part: Part): void {
    if (part.isNumbered) this.stale.add(part.old.oid);
  }

  #doubt({ old }: Part): void {
    this.stale.add(old.oid);
    if (this.isLate) this.staleLater.add(old.oid);
  }
}
