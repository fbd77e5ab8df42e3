import { violationsError, type Violation } from '../../../../base/core/errors/kluster-error.ts';
import { colonAddress, isInUse } from '../../../../base/core/model.ts';
import {
  logObstacles,
  tableObstacles,
  tryComparison,
} from '../../../../base/engines/mysql/move-obstacles.ts';
import type { TableName } from '../../../../base/engines/mysql/user-tables.ts';
import type { ShardNow } from '../../../../control/missions/nodes/shard-now.ts';
import { tableCode } from '../../../../control/queries/tables/table-list.ts';
import { violation } from './named-tables.ts';

interface Sides {
  readonly source: ShardNow;
  /** Absent if it does not exist yet. */
  readonly target?: ShardNow;
}

/**
 * Finds before the copy what would end the move after it.
 * @throws KlusterError invalid_parameters
 */
export async function requireMovable(
  { source, target }: Sides,
  tables: readonly TableName[],
  signal: AbortSignal,
): Promise<void> {
  const violations: Violation[] = [];
  // The way back reads the logs of the new shard, and each replica may become a primary.
  for (const { cluster, shard, nodes, access } of target === undefined ? [source] : [source, target])
    for (const node of nodes.filter(isInUse))
      for (const rule of await access.mysql(node, signal, logObstacles))
        violations.push(
          violation('cluster_id', cluster.id, `on ${colonAddress(node)} of ${shard.name}, ${rule}`),
        );
  await source.access.mysql(source.primary, signal, async (session) => {
    for (const { table, reason } of await tableObstacles(session, tables))
      violations.push(
        violation('table_list', `${table.database}.${table.table}`, `cannot be moved: ${reason}`, tableCode),
      );
    const [first, ...rest] = violations;
    if (first !== undefined) throw violationsError([first, ...rest]);
    for (const table of tables) await tryComparison(session, table);
  });
}
