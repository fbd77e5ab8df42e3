import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { EngineSqlError } from '../../../../base/engines/sql-error.ts';
import { bytesOfRows, smallPieces } from '../../../../base/changes/pipeline/batch-size.ts';
import type { RowTarget } from '../../../../base/changes/pipeline/copy.ts';
import type { CopiedRow } from '../../../../base/changes/postgres/source-part.ts';
import { isUniqueViolation, type TargetTable } from './target-table.ts';

const mostSkipped = 1000;

/**
 * @param targets one table in several sessions
 * @param isRepeated whether an earlier attempt may have copied some of the rows
 */
export function rowWriters(
  targets: readonly TargetTable[],
  isRepeated: boolean,
): readonly RowTarget<readonly CopiedRow[]>[] {
  let skipped = 0;
  return targets.map((target) => ({
    async *write(all) {
      for (const rows of smallPieces(all)) {
        if (isRepeated) await target.remove(rows.map(({ targetKey }) => targetKey));
        const refused = await insertOrSkip(target, rows);
        skipped += refused.length;
        const [refusal] = refused;
        if (refusal !== undefined && skipped > mostSkipped)
          throw new KlusterError('copied_rows_refused', refusal.message, { cause: refusal });
        yield { rows: rows.length, bytes: bytesOfRows(rows) };
      }
    },
  }));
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
