import type { LoggedStatement } from '../../../../base/core/binary-log/branch-steps.ts';
import { chunks, WorkerPool } from '../../../../base/core/worker-pool.ts';
import type { ChangedRows } from '../../../../base/changes/rows/change-queue.ts';
import { changedKeys, keyText, type RowKey } from '../../../../base/changes/rows/changed-keys.ts';
import { smallPieces } from '../../../../base/changes/pipeline/batch-size.ts';
import type { ChangeTarget, Transaction } from '../../../../base/changes/pipeline/follow.ts';
import type { LoggedPart } from './cluster-changes.ts';
import { hasStandIn } from '../../../../base/changes/postgres/long-keys.ts';
import type { SourcePart } from '../../../../base/changes/postgres/source-part.ts';
import { isUniqueViolation, targetOf, type Targets } from './target-table.ts';

/** By their text. */
type ChangedKeys = Map<SourcePart, Map<string, RowKey>>;

const rowsAtOnce = 200;

/**
 * Takes from the changes only which rows have changed. The current rows are read from the source like all others and
 * replace the rows of the target. So all data types are copied correctly, the order of changes does not matter, and
 * everything can be repeated.
 *
 * Nothing is lost: a row is read after the transaction that changed it is visible. If it changes again
 * meanwhile, the log shows this in the next round.
 */
export class RowReplacer implements ChangeTarget<ChangedRows<LoggedPart>, unknown> {
  readonly #workers: WorkerPool<Targets>;
  readonly #store: (statements: readonly LoggedStatement[]) => Promise<void>;
  #changed: ChangedKeys = new Map();
  #replaced: ChangedKeys = new Map();
  #statements: LoggedStatement[] = [];

  /** @param store stores the position of the source, and checks the tables after DDL */
  constructor(targets: readonly Targets[], store: (statements: readonly LoggedStatement[]) => Promise<void>) {
    this.#workers = new WorkerPool(targets);
    this.#store = store;
  }

  /** Whether the last round has replaced this row. */
  hasReplaced(part: SourcePart, key: RowKey): boolean {
    return this.#replaced.get(part)?.has(keyText(key)) === true;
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
    const pieces = [...this.#changed].flatMap(([part, keys]) =>
      [...chunks([...keys.values()], rowsAtOnce)].map((some) => ({ part, keys: some })),
    );
    // All are deleted first, because a unique value may have moved from one row to another.
    await this.#workers.each(pieces, (targets, { part, keys }) =>
      targetOf(targets, part.table).remove(keys.map((key) => part.targetKeyOf(key))),
    );
    const found: { readonly part: SourcePart; readonly key: RowKey }[] = [];
    try {
      await this.#workers.each(pieces, async (targets, { part, keys }) => {
        const now = await part.rows.withKeys(keys);
        for (const rows of smallPieces(now)) await targetOf(targets, part.table).insert(rows);
        found.push(...now.map(({ key }) => ({ part, key })));
      });
    } catch (error) {
      // The other row has changed too, but its change comes later in the log.
      if (isUniqueViolation(error)) return { conflict: error };
      throw error;
    }
    await this.#store(this.#statements);
    // `hasReplaced` gets PostgreSQL's text of a key. That of the log can differ, as for `real` and `money`.
    for (const { part, key } of found) this.#changed.get(part)?.set(keyText(key), key);
    [this.#replaced, this.#changed, this.#statements] = [this.#changed, new Map(), []];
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
