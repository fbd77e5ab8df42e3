import { tablesOnTheMove } from '../../catalog/table-moves.ts';
import { violationsError } from '../../../core/errors/kluster-error.ts';
import { clusterId } from '../../../core/ids.ts';
import type { Services } from '../../../jobs/services.ts';
import { tableText } from '../../queries/tables-to-move.ts';
import { violation } from './named-tables.ts';
import { tableCode } from './parameters.ts';
import type { ExpandPrepared } from './prepared.ts';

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
