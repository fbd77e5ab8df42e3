import type { LoggedStatement } from '../../../../base/core/binary-log/branch-steps.ts';
import { chunks, WorkerPool } from '../../../../base/core/worker-pool.ts';
import type { ChangedRows } from '../../../../base/changes/rows/change-queue.ts';
import { changedKeys, keyText, type RowKey } from '../../../../base/changes/rows/changed-keys.ts';
import { smallPieces } from '../../../../base/changes/pipeline/batch-size.ts';
import type { ChangeTarget, Transaction } from '../../../../base/changes/pipeline/follow.ts';
import type { LoggedPart } from './cluster-changes.ts';
import { hasStandIn } from '../../../../base/changes/postgres/long-keys.ts';
import type { CopiedTable } from '../../../../base/changes/postgres/copied-table.ts';
import type { SourcePart } from '../../../../base/changes/postgres/source-part.ts';
import type { RowPlaces } from './row-places.ts';
import { isUniqueViolation, targetOf, type Targets } from './target-table.ts';

/** By their text. */
type ChangedKeys = Map<SourcePart, Map<string, RowKey>>;

const rowsAtOnce = 200;

/** Rows of the targets. Two parts can name the same one, if it has gone from one to the other. */
class RowSet {
  readonly #keys = new Map<CopiedTable, Set<string>>();

  has(part: SourcePart, key: RowKey): boolean {
    return this.#keys.get(part.table)?.has(keyText(part.targetKeyOf(key))) === true;
  }

  /** @returns whether the row is new in the set */
  add(part: SourcePart, key: RowKey): boolean {
    const keys = this.#keys.get(part.table) ?? new Set<string>();
    this.#keys.set(part.table, keys);
    const before = keys.size;
    return keys.add(keyText(part.targetKeyOf(key))).size > before;
  }
}

/**
 * Takes from the changes only which rows have changed. The current rows are read from the source like all others and
 * replace the rows of the target. So all data types are copied correctly, the order of changes does not matter, and
 * everything can be repeated.
 *
 * Nothing is lost: a row is read after the transaction that changed it is visible. If it changes again
 * meanwhile, the log shows this in the next round. The logs of two shards can show the two halves of a change of the
 * partition in different rounds and in any order, so a row that has left its part is looked for in the others.
 */
export class RowReplacer implements ChangeTarget<ChangedRows<LoggedPart>, unknown> {
  readonly #workers: WorkerPool<Targets>;
  readonly #places: RowPlaces;
  readonly #store: (statements: readonly LoggedStatement[]) => Promise<void>;
  #changed: ChangedKeys = new Map();
  /** With the texts of the log and of PostgreSQL, which can differ, as for `real` and `money`. */
  #replaced: readonly RowSet[] = [];
  #statements: LoggedStatement[] = [];

  /** @param store stores the position of the source, and checks the tables after DDL */
  constructor(
    targets: readonly Targets[],
    places: RowPlaces,
    store: (statements: readonly LoggedStatement[]) => Promise<void>,
  ) {
    this.#workers = new WorkerPool(targets);
    this.#places = places;
    this.#store = store;
  }

  /** Whether the last round has replaced this row. */
  hasReplaced(part: SourcePart, key: RowKey): boolean {
    return this.#replaced.some((rows) => rows.has(part, key));
  }

  begin({ statements }: Transaction): void {
    this.#statements.push(...statements);
  }

  change(changes: readonly ChangedRows<LoggedPart>[]): void {
    for (const rows of changes) {
      const keys = this.#changed.get(rows.table.part) ?? new Map<string, RowKey>();
      for (const key of changedKeys(rows)) keys.set(keyText(key), key);
      this.#changed.set(rows.table.part, keys);
    }
  }

  async commit(): Promise<{ readonly isStored: true } | { readonly conflict: Error }> {
    for (const [part, keys] of this.#changed) await this.#replaceStandIns(part, keys);
    const [logged, found] = [new RowSet(), new RowSet()];
    const pieces = [...this.#changed].flatMap(([part, keys]) => {
      const own = [...keys.values()].filter((key) => logged.add(part, key));
      return [...chunks(own, rowsAtOnce)].map((some) => ({ part, keys: some }));
    });
    // All are deleted first, because a unique value may have moved from one row to another.
    await this.#workers.each(pieces, (targets, { part, keys }) =>
      targetOf(targets, part.table).remove(keys.map((key) => part.targetKeyOf(key))),
    );
    try {
      await this.#workers.each(pieces, async (targets, { part, keys }) => {
        const now = (await this.#places.rowsOf(part, keys)).filter(({ key }) => found.add(part, key));
        for (const rows of smallPieces(now)) await targetOf(targets, part.table).insert(rows);
      });
    } catch (error) {
      // The other row has changed too, but its change comes later in the log.
      if (isUniqueViolation(error)) return { conflict: error };
      throw error;
    }
    await this.#store(this.#statements);
    [this.#replaced, this.#changed, this.#statements] = [[logged, found], new Map(), []];
    return { isStored: true };
  }

  /** A deleted row is only in the target, and a new one only in the source. */
  async #replaceStandIns(part: SourcePart, changed: Map<string, RowKey>): Promise<void> {
    const columns = part.loggedKey;
    const long = [...changed.values()].filter((key) => hasStandIn(columns, key));
    const whole: RowKey[] = [];
    await this.#workers.each([...chunks(long, rowsAtOnce)], async (targets, keys) => {
      whole.push(
        ...(await targetOf(targets, part.table).wholeKeys({ columns, keys })),
        ...(await part.wholeKeys(keys)),
      );
    });
    for (const key of long) changed.delete(keyText(key));
    for (const key of whole) changed.set(keyText(key), key);
  }
}
