import type { MovingTable } from '../../../../control/catalog/moves/move-plan.ts';
import { namesOf, tableCode } from '../../../../control/queries/tables/table-list.ts';
import { planBalance } from '../../core/balance.ts';
import { violationsError } from '../../../../base/core/errors/kluster-error.ts';
import { readTableUse, type TableUse } from '../../../../base/engines/mysql/table-use.ts';
import { readShardedTables, type ShardedTable } from '../../../../base/engines/postgres/sharded-tables.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { answeringCompute } from '../../../../control/queries/answering-compute.ts';
import { separationNotes } from '../../../../control/queries/tables/moving-units.ts';
import { mebibyte, requireHealthy, roomFactor } from '../expand-cluster/choose-tables.ts';
import { movingTables, namedTables, violation } from '../expand-cluster/named-tables.ts';
import { requireMovable } from '../expand-cluster/require-movable.ts';
import { requireNoOtherMove } from '../expand-cluster/unfinished-moves.ts';
import { readShard, type ShardNow } from '../../../../control/missions/nodes/shard-now.ts';
import { groupsOf, loadsOf } from '../rebalance/plan-moves.ts';
import { requireCluster, requireShard } from '../../../../control/missions/shard-parameters.ts';
import type { SplitParas } from './parameters.ts';

interface Half {
  readonly source: ShardNow;
  readonly tables: MovingTable[];
  /** Disk space for a copy of the whole shard, in MiB. */
  readonly dataMb: number;
  readonly notes: readonly string[];
}

/**
 * The shard and the tables that leave it.
 * @throws KlusterError invalid_parameters
 */
export async function chooseHalf(services: Services, paras: SplitParas, signal: AbortSignal): Promise<Half> {
  const { catalog } = services;
  const shard = await catalog.database.read(async (sql) => {
    const cluster = await requireCluster(catalog, sql, paras.cluster_id);
    return requireShard(catalog, sql, { cluster, id: paras.shard_id });
  }, signal);
  await requireHealthy(services, { field: 'shard_id', id: shard.id }, signal);
  const source = await readShard(services, shard.id, signal);
  const compute = await answeringCompute(services, source.cluster.id, signal);
  const [known, uses] = await Promise.all([
    readShardedTables(compute, signal),
    source.access.mysql(source.primary, signal, readTableUse),
  ]);
  const bytes = uses.reduce((sum, use) => sum + use.bytes, 0);
  const chosen = chosenTables(paras, known, uses);
  const tables = await movingTables(source, { chosen, uses }, signal);
  await requireNoOtherMove(services, { clusterId: source.cluster.id, tables });
  await requireMovable({ source }, tables, signal);
  return {
    source,
    tables,
    dataMb: Math.ceil((bytes * roomFactor) / mebibyte),
    notes: separationNotes(chosen, known),
  };
}

function chosenTables(
  { table_list: list, with_linked: withLinked, shard_id: shard, by = 'size' }: SplitParas,
  known: readonly ShardedTable[],
  uses: readonly TableUse[],
): readonly ShardedTable[] {
  const names = namesOf(list);
  if (names.length > 0) return namedTables({ names, shard, withLinked: withLinked === true }, known);
  const groups = groupsOf(known, shard);
  const newShard = 0;
  const { moves } = planBalance([shard, newShard], loadsOf(groups, { shard, uses, by }));
  const half = moves.flatMap(({ name }) => groups.get(name) ?? []);
  if (half.length > 0) return half;
  const rule = `is required: the tables of the shard cannot be divided by ${by}`;
  throw violationsError([violation('table_list', '', rule, tableCode)]);
}
