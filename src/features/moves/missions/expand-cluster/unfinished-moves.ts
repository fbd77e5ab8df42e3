import type { ExpandPrepared } from '../../../../control/catalog/moves/move-plan.ts';
import { violationsError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId } from '../../../../base/core/ids.ts';
import { tablesOnTheMove } from '../../../../control/catalog/moves/moving-tables.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { tableCode } from '../../../../control/queries/tables/table-list.ts';
import { tableText } from '../../../../control/queries/tables/tables-to-move.ts';
import { violation } from './named-tables.ts';

/**
 * Refuses tables that another job is moving. Otherwise the request would wait for this job, and then fail
 * because the tables have left the shard.
 * @throws KlusterError invalid_parameters
 */
export async function requireNoOtherMove(
  { catalog }: Services,
  { clusterId: cluster, tables }: Pick<ExpandPrepared, 'clusterId' | 'tables'>,
): Promise<void> {
  const moving = await catalog.database.read((sql) => tablesOnTheMove(sql, clusterId(cluster)));
  for (const table of tables) {
    const other = moving.find((one) => one.database === table.database && one.table === table.table);
    if (other === undefined) continue;
    const rule = `is moved by job ${String(other.job)}: wait for its end, or cancel it`;
    throw violationsError([violation('table_list', tableText(table), rule, tableCode)]);
  }
}
