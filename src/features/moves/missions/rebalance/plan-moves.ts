import Type, { type Static } from 'typebox';
import { planBalance, planEmptying, type Load } from '../../core/balance.ts';
import { lastMoves } from '../../catalog/table-moves.ts';
import { violationsError } from '../../../../base/core/errors/kluster-error.ts';
import { estimateMove } from '../../core/move-duration.ts';
import { readTableUse, type TableUse } from '../../../../base/engines/mysql/table-use.ts';
import { readShardedTables, type ShardedTable } from '../../../../base/engines/postgres/sharded-tables.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { answeringCompute } from '../../../../control/queries/answering-compute.ts';
import { groupKey, unitsOf } from '../../../../control/queries/tables/moving-units.ts';
import { immovable, tableText, useFinder } from '../../../../control/queries/tables/tables-to-move.ts';
import { readShard } from '../../../../control/missions/nodes/shard-now.ts';
import { requireCluster } from '../../../../control/missions/shard-parameters.ts';
import type { RebalanceParas } from './parameters.ts';

const movesToLearnFrom = 21;

const Weight = Type.Object({ shard_id: Type.Integer(), before: Type.Number(), after: Type.Number() });

export const rebalancePrepared = Type.Object({
  moves: Type.Array(
    Type.Object({
      tables: Type.Array(Type.String()),
      from: Type.Integer(),
      to: Type.Integer(),
      weight: Type.Number(),
      /** Absent in jobs of earlier versions. */
      bytes: Type.Optional(Type.Number()),
      /** Estimated duration. Absent in jobs of earlier versions. */
      seconds: Type.Optional(Type.Number()),
    }),
  ),
  /** In bytes or number of accesses. */
  shards: Type.Array(Weight),
});

/** The tables of a shard that move together, by the name of the first one. */
type Groups = Map<string, readonly ShardedTable[]>;

export function groupsOf(tables: readonly ShardedTable[], shard: number): Groups {
  const units = unitsOf(tables.filter((table) => table.shard === shard));
  return new Map(units.map((unit) => [unit.slice(0, 1).map(tableText).join(), unit]));
}

/** The tables above a partition, if a hash distributes their rows. */
const distributedAbove = ({ homeDatabase, partitionOf, group }: ShardedTable): readonly string[] =>
  group?.isByHash === true ? partitionOf.map((parent) => `${homeDatabase}.${parent}`) : [];

export function loadsOf(
  groups: Groups,
  {
    shard,
    uses,
    by,
  }: { readonly shard: number; readonly uses: readonly TableUse[]; readonly by: 'size' | 'accesses' },
): readonly Load[] {
  const useOf = useFinder(uses);
  return [...groups].map(([name, tables]) => {
    // If foreign keys tie several groups to one shard, the other tables of these groups must not follow them there.
    const [group, ...others] = new Set(tables.flatMap((table) => groupKey(table) ?? []));
    return {
      name,
      shard,
      weight: tables
        .flatMap((table) => useOf(table) ?? [])
        .reduce((sum, use) => sum + (by === 'size' ? use.bytes : use.accesses), 0),
      isMovable: tables.every((table) => immovable(table) === null),
      ...(group !== undefined && others.length === 0 && { group }),
      // Equal numbers of partitions would keep a busy one from getting a shard for itself.
      spread: by === 'size' ? tables.flatMap(distributedAbove) : [],
    };
  });
}

/** @throws KlusterError invalid_parameters */
export async function planMoves(
  services: Services,
  { cluster_id: id, by = 'size', empty_shard_id: empty }: RebalanceParas,
  signal: AbortSignal,
): Promise<Static<typeof rebalancePrepared>> {
  const { catalog } = services;
  const { cluster, shards } = await catalog.database.read(async (sql) => {
    const found = await requireCluster(catalog, sql, id);
    return { cluster: found, shards: await catalog.shards.listFull(sql, found.id) };
  }, signal);
  const ids = shards.map((shard) => shard.id);
  if (empty !== undefined && (ids.length < 2 || !ids.some((one) => one === empty))) {
    const rule = `must be the id of a shard of ${cluster.name}, which must have another one`;
    throw violationsError([{ field: 'paras.empty_shard_id', value: String(empty), rule, code: 70_027 }]);
  }
  const tables = await readShardedTables(await answeringCompute(services, cluster.id, signal), signal);
  const groups: Groups = new Map();
  const loads: Load[] = [];
  const bytes = new Map<string, number>();
  for (const shard of ids) {
    const { access, primary } = await readShard(services, shard, signal);
    const uses = await access.mysql(primary, signal, readTableUse);
    const here = groupsOf(tables, shard);
    for (const [name, group] of here) groups.set(name, group);
    loads.push(...loadsOf(here, { shard, uses, by }));
    for (const { name, weight } of loadsOf(here, { shard, uses, by: 'size' })) bytes.set(name, weight);
  }
  const plan = empty === undefined ? planBalance(ids, loads) : planEmptying(empty, ids, loads);
  const earlier = await catalog.database.read((sql) => lastMoves(sql, movesToLearnFrom), signal);
  return {
    moves: plan.moves.map(({ name, ...move }) => ({
      ...move,
      tables: (groups.get(name) ?? []).map(tableText),
      bytes: bytes.get(name) ?? 0,
      seconds: estimateMove(bytes.get(name) ?? 0, earlier) / 1000,
    })),
    shards: ids.map((shard) => ({
      shard_id: shard,
      before: plan.before.get(shard) ?? 0,
      after: plan.after.get(shard) ?? 0,
    })),
  };
}
