import { errorText, KlusterError, userValuesOf } from '../../../../base/core/errors/kluster-error.ts';
import { EngineSqlError } from '../../../../base/engines/sql-error.ts';
import type { ChangeTarget } from '../../../../base/changes/pipeline/follow.ts';
import { isWhole, KeyedChanges, KeylessChanges } from '../../core/rows/net-changes.ts';
import type { FollowedSequences } from '../../engines/postgres/gate/sequences.ts';
import { emptyTables } from '../../engines/postgres/rows/empty-tables.ts';
import type { Position, Progress } from '../../engines/postgres/rows/position.ts';
import { RowWriter, type TargetLink } from '../../engines/postgres/rows/row-writer.ts';
import { targetFault, type TargetTable } from '../../engines/postgres/rows/target-tables.ts';
import type { RowChange, SourceChanges } from './source-changes.ts';

/**
 * In ms; how often the position is stored while the source writes only to other tables or databases. The slot advances only
 * with the stored position.
 */
const idleStoreMs = 2000;

/** A value or a row does not fit the table. It may have fitted a definition that the source had only for a while. */
export class RefusedChange extends KlusterError {
  readonly oid: number;

  constructor(table: TargetTable, error: EngineSqlError) {
    super('import_value_refused', errorText(targetFault(error, table)), { userValues: userValuesOf(error) });
    this.oid = table.source.oid;
  }
}

/** Writes the changes of a round with a few statements for each table, and commits them together with the position. */
export class ChangeApplier implements ChangeTarget<RowChange, never> {
  readonly #to: TargetLink;
  readonly #progress: Progress;
  readonly #source: Pick<SourceChanges, 'position' | 'transactions'>;
  readonly #sequences: FollowedSequences;
  #changes = new Map<TargetTable, KeyedChanges | KeylessChanges>();
  #truncated: readonly TargetTable[] = [];
  /** At the end of the last round. */
  #written: Position;
  #stored: { readonly position: Position; readonly transactions: number; readonly at: number };
  #isOpen = false;
  /** Whether the open transaction may violate a deferrable key until that of the source ends. */
  #isDeferring = false;

  constructor(
    to: TargetLink,
    progress: Progress,
    source: Pick<SourceChanges, 'position' | 'transactions'>,
    sequences: FollowedSequences,
  ) {
    this.#sequences = sequences;
    this.#to = to;
    this.#progress = progress;
    this.#source = source;
    this.#written = source.position;
    this.#stored = { position: source.position, transactions: 0, at: performance.now() };
  }

  begin(): void {}

  change(changes: readonly RowChange[]): void {
    for (const change of changes) {
      if ('truncated' in change) {
        this.#truncated = change.truncated;
        continue;
      }
      const { table, before, after } = change;
      const net = this.#changesOf(table);
      if (before !== null && after !== null) net.update(before, after);
      else if (before !== null) net.delete(before);
      else if (after !== null && isWhole(after)) net.insert(after);
      else throw new TypeError('the source has sent an incomplete new row');
    }
  }

  async commit(): Promise<{ readonly isStored: boolean }> {
    const { position, transactions } = this.#source;
    const stored = this.#stored;
    const hasNews = position.begun !== null || transactions > stored.transactions;
    const isDue = position.lsn > stored.position.lsn && performance.now() - stored.at > idleStoreMs;
    if (!hasNews && !isDue) return { isStored: false };
    await this.#truncate();
    await this.#write(position);
    if (this.#isDeferring && position.begun !== null) return { isStored: false };
    await this.#end();
    this.#stored = { position, transactions, at: performance.now() };
    return { isStored: true };
  }

  #changesOf(table: TargetTable): KeyedChanges | KeylessChanges {
    let changes = this.#changes.get(table);
    if (changes === undefined) {
      changes = table.key === null ? new KeylessChanges() : new KeyedChanges(table.key);
      this.#changes.set(table, changes);
    }
    return changes;
  }

  /** Commits before its position does. A repetition does no harm, because no later change is applied before that. */
  async #truncate(): Promise<void> {
    if (this.#truncated.length === 0) return;
    await this.#end();
    await emptyTables(this.#to, this.#truncated, () => this.#progress.store(this.#to.session, this.#written));
    this.#truncated = [];
  }

  async #write(position: Position): Promise<void> {
    const { session } = this.#to;
    if (!this.#isOpen) await session.query('BEGIN');
    this.#isOpen = true;
    await this.#progress.store(session, position);
    // After the position, whose lock keeps an agent that was given up from setting them back.
    if (this.#changes.size > 0) await this.#sequences.copyTo(session);
    for (const [table, changes] of this.#changes) {
      if (table.hasDeferrableKey && !this.#isDeferring) {
        await session.query('SET CONSTRAINTS ALL DEFERRED');
        this.#isDeferring = true;
      }
      await writeChanges(new RowWriter(this.#to, table), changes).catch((error: unknown) => {
        if (error instanceof EngineSqlError && /^2[23]/u.test(error.sqlState ?? ''))
          throw new RefusedChange(table, error);
        throw targetFault(error, table);
      });
    }
    this.#changes = new Map();
    this.#written = position;
  }

  async #end(): Promise<void> {
    if (this.#isOpen) await this.#to.session.query('COMMIT');
    [this.#isOpen, this.#isDeferring] = [false, false];
  }
}

async function writeChanges(writer: RowWriter, changes: KeyedChanges | KeylessChanges): Promise<void> {
  if (changes instanceof KeyedChanges) {
    await writer.deleteKeys(changes.removed);
    for (const patch of changes.patches) await writer.patch(patch);
  } else {
    await writer.deleteRows(changes.removed);
  }
  await writer.insert(Buffer.from(changes.added.join('')));
}
