import { tablesOnTheMove } from '../../catalog/moves/moving-tables.ts';
import type { WayBack } from '../../catalog/moves/ways-back.ts';
import type { ShardRecord } from '../../catalog/shard-records.ts';
import type { HostPort } from '../../../base/core/model.ts';
import { anyFence, closedTables } from '../../../base/engines/mysql/write-fence.ts';
import { type Services } from '../../jobs/services.ts';
import type { Taken } from './tables-to-move.ts';

/** The tables of a shard that other jobs use, so that they cannot be moved now. */
export async function takenTables(
  { catalog }: Pick<Services, 'catalog'>,
  { shard, access, primary }: Pick<ShardRecord, 'shard' | 'access'> & { readonly primary: HostPort },
  signal: AbortSignal,
): Promise<Taken> {
  const moves = await catalog.database.read((sql) => tablesOnTheMove(sql, shard.clusterId), signal);
  const closed = await access.mysql(primary, signal, (session) => closedTables(session, anyFence));
  return (table) => {
    const isTable = (one: { readonly database: string; readonly table: string }): boolean =>
      one.database === table.database && one.table === table.table;
    if (closed.some(isTable)) return 'it was closed by repartition_tables';
    const move = moves.find(isTable);
    return move === undefined ? null : `job ${String(move.job)} moves it`;
  };
}

export async function openWays(
  { catalog }: Pick<Services, 'catalog'>,
  signal: AbortSignal,
): Promise<readonly WayBack[]> {
  return catalog.database.read((sql) => catalog.waysBack.list(sql), signal);
}
