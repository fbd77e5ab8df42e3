import type { RowKey } from '../../core/binary-log/changed-keys.ts';
import { KlusterError } from '../../../core/errors/kluster-error.ts';
import type { EngineSqlError } from '../../../engines/sql-error.ts';
import { isUniqueViolation, type Targets } from './follower.ts';
import type { WorkerPool } from '../../../core/worker-pool.ts';
import { bytesOfRows, fewestRows, fittingCount, smallPieces } from './batch-size.ts';
import type { CopiedRow, SourcePart } from './source-part.ts';
import type { TargetTable } from './target-table.ts';

interface CopyOrder {
  readonly part: SourcePart;
  readonly workers: WorkerPool<Targets>;
  /** Rows up to this key are copied already. */
  readonly after: RowKey | null;
  /** Whether an earlier attempt may have copied some of the later rows. */
  readonly isRepeated: boolean;
  /** Called when all rows up to another key are copied. */
  readonly copied: (key: RowKey, rows: number) => Promise<void>;
}

interface Batch {
  readonly number: number;
  readonly rows: readonly CopiedRow[];
}

const mostSkipped = 1000;

/**
 * Copies the rows of one part in small parallel transactions. They need not be a consistent snapshot, because
 * later changes are applied from the binary logs.
 */
export async function copyRows(order: CopyOrder): Promise<void> {
  const { part, workers, copied, isRepeated } = order;
  const done = new Map<number, Batch>();
  let [next, skipped] = [0, 0];
  await workers.each(batches(order), async (targets, batch) => {
    const target = targets.get(part.table);
    if (target === undefined) throw new TypeError('a table has no target');
    if (isRepeated) await target.remove(batch.rows.map(({ targetKey }) => targetKey));
    const refused = await insertOrSkip(target, batch.rows);
    skipped += refused.length;
    const [refusal] = refused;
    if (refusal !== undefined && skipped > mostSkipped)
      throw new KlusterError('copied_rows_refused', refusal.message, { cause: refusal });
    done.set(batch.number, batch);
    for (let first = done.get(next); first !== undefined; first = done.get(next)) {
      done.delete(next);
      next += 1;
      const last = first.rows.at(-1);
      if (last !== undefined) await copied(last.key, first.rows.length);
    }
  });
}

async function* batches({ part, after }: CopyOrder): AsyncGenerator<Batch> {
  let count = fewestRows;
  let last = after;
  for (let number = 0; ;) {
    const rows = await part.next(last, count);
    const end = rows.at(-1);
    if (end === undefined) return;
    for (const piece of smallPieces(rows)) {
      yield { number, rows: piece };
      number += 1;
    }
    if (rows.length < count) return;
    last = end.key;
    count = fittingCount(rows.length, bytesOfRows(rows));
  }
}

/**
 * Inserts a row, or skips it if a unique value conflicts with a row that was copied before. In general the
 * other row has changed since, so the next changes from the logs solve the conflict. Otherwise the final
 * comparison finds the missing row.
 * @returns why rows were skipped
 */
async function insertOrSkip(
  target: TargetTable,
  rows: readonly CopiedRow[],
): Promise<readonly EngineSqlError[]> {
  try {
    await target.insert(rows);
    return [];
  } catch (error) {
    if (!isUniqueViolation(error)) throw error;
    if (rows.length === 1) return [error];
    const half = Math.ceil(rows.length / 2);
    const first = await insertOrSkip(target, rows.slice(0, half));
    return [...first, ...(await insertOrSkip(target, rows.slice(half)))];
  }
}
