import { isInUse } from '../../../../base/core/model.ts';
import type { ExpandPrepared, MovingTable } from '../../../../control/catalog/moves/move-plan.ts';
import type { ShardNow } from '../../../../control/missions/nodes/shard-now.ts';

/** To send, import and check files takes longer than to insert so few rows. */
const smallBytes = 8 * 1024 * 1024;

/** Files or rows. The names are those of the public table. */
export type Way = NonNullable<ExpandPrepared['way']>;

export const bytesOf = (tables: readonly MovingTable[]): number =>
  tables.reduce((sum, { bytes }) => sum + bytes, 0);

export const isSmall = (tables: readonly MovingTable[]): boolean => bytesOf(tables) <= smallBytes;

export function wayOf(
  { nodes }: Pick<ShardNow, 'nodes'>,
  tables: readonly MovingTable[],
  { hasStandby, hasGinIndex }: { readonly hasStandby: boolean; readonly hasGinIndex: boolean },
): Way {
  if (isSmall(tables))
    return { kind: 'logical', reason: 'rows are copied, because this is faster for small tables' };
  if (hasStandby)
    return {
      kind: 'logical',
      reason: 'rows are copied, because the standby cluster would not get the files',
    };
  if (hasGinIndex)
    return {
      kind: 'logical',
      reason: 'rows are copied, because MySQL cannot import the files of GIN indexes',
    };
  if (nodes.filter(isInUse).length < 2)
    return {
      kind: 'logical',
      reason:
        'rows are copied, because the shard has no replica that could keep its files unchanged meanwhile',
    };
  return { kind: 'physical', reason: '' };
}
