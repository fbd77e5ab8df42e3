import { keyText, type RowKey } from '../../core/binary-log/changed-keys.ts';
import { KlusterError } from '../../../core/errors/kluster-error.ts';
import type { Followed, Targets } from './follower.ts';
import type { RowDigest, SourcePart } from './source-part.ts';

interface Comparison {
  readonly parts: readonly SourcePart[];
  readonly targets: Targets;
  /** Applies the latest changes to the target. */
  readonly follow: () => Promise<Followed>;
  readonly report: (rows: number) => void;
}

const rowsAtOnce = 1000;
/** In ms; how often changes are applied during the comparison. */
const roundMs = 3000;
const rounds = 3;
const shown = 3;

/**
 * Compares all rows of source and target while both change. A different row is checked again a few times if
 * it has not changed since; then it counts as an error.
 * @throws KlusterError copied_rows_differ
 */
export async function compareRows({ parts, targets, follow, report }: Comparison): Promise<void> {
  let compared = 0;
  for (const part of parts) {
    let after: RowKey | null = null;
    let suspects: readonly RowKey[] = [];
    let roundEnd = performance.now() + roundMs;
    for (;;) {
      const rows: readonly RowDigest[] = await part.nextDigests(after, rowsAtOnce);
      suspects = [...suspects, ...(await differing(part, targets, rows))];
      compared += rows.length;
      report(compared);
      const isLast = rows.length < rowsAtOnce;
      if (isLast || suspects.length >= rowsAtOnce || performance.now() > roundEnd) {
        await settle({ part, targets, follow }, suspects);
        suspects = [];
        roundEnd = performance.now() + roundMs;
      }
      if (isLast) break;
      after = rows.at(-1)?.key ?? null;
    }
  }
}

async function differing(
  part: SourcePart,
  targets: Targets,
  rows: readonly RowDigest[],
): Promise<readonly RowKey[]> {
  const found = await targets.get(part.table)?.digests(rows.map(({ targetKey }) => targetKey));
  return rows
    .filter(({ targetKey, digest }) => found?.get(keyText(targetKey)) !== digest)
    .map(({ key }) => key);
}

async function settle(
  { part, targets, follow }: Pick<Comparison, 'targets' | 'follow'> & { readonly part: SourcePart },
  suspects: readonly RowKey[],
): Promise<void> {
  let left = suspects;
  for (let round = 0; round < rounds; round += 1) {
    const changed = (await follow()).keys.get(part);
    left = left.filter((key) => changed?.has(keyText(key)) !== true);
    if (left.length === 0) return;
    left = await differing(part, targets, await part.digests(left));
  }
  if (left.length === 0) return;
  const { database, table } = part.followed;
  const keys = left.slice(0, shown).map((key) => `(${key.join(', ')})`);
  throw new KlusterError(
    'copied_rows_differ',
    `${String(left.length)} rows of ${database}.${table} are different in the new table, such as the keys ${keys.join(', ')}`,
  );
}
