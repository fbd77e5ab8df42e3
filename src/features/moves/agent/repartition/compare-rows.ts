import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { hidden } from '../../../../base/core/user-values.ts';
import { keyText, type RowKey } from '../../../../base/changes/rows/changed-keys.ts';
import { firstDifferences } from '../../../../base/changes/pipeline/compare.ts';
import type { CopiedRow, SourcePart } from '../../../../base/changes/postgres/source-part.ts';
import type { TargetTable } from './target-table.ts';

interface Comparison {
  readonly part: SourcePart;
  readonly target: TargetTable;
  /** Applies the latest changes to the target. Its result tells whether a row was among them. */
  readonly follow: () => Promise<(key: RowKey) => boolean>;
  readonly compared: (rows: number) => void;
}

const rounds = 3;
const shown = 3;

/**
 * Compares all rows of a part with the target while both change. A different row is checked again a few times if
 * it has not changed since; then it counts as an error.
 * @throws KlusterError copied_rows_differ
 */
export async function compareRows({ part, target, follow, compared }: Comparison): Promise<void> {
  const differing = async (rows: readonly CopiedRow[]): Promise<readonly RowKey[]> => {
    const found = await target.digests(rows.map(({ targetKey }) => targetKey));
    return rows
      .filter(({ targetKey, values: [digest] }) => found.get(keyText(targetKey)) !== digest)
      .map(({ key }) => key);
  };
  const different = await firstDifferences({
    source: part.digests,
    differing(rows) {
      compared(rows.length);
      return differing(rows);
    },
    async confirm(suspects) {
      let left = suspects;
      for (let round = 0; round < rounds; round += 1) {
        const hasChanged = await follow();
        left = left.filter((key) => !hasChanged(key));
        if (left.length === 0) break;
        left = await differing(await part.digests.withKeys(left));
      }
      return left;
    },
  });
  if (different.length === 0) return;
  const { database, table } = part.followed;
  const keys = different.slice(0, shown).map((key) => `(${key.join(', ')})`);
  throw new KlusterError(
    'copied_rows_differ',
    `${String(different.length)} rows of ${database}.${table} are different in the new table, such as the keys ${hidden}`,
    { userValues: [keys.join(', ')] },
  );
}
