import type { ShardedTable } from '../../../base/engines/postgres/sharded-tables.ts';

const namesShown = 5;

/** The same for the partitions of one group, in the whole cluster. */
export const groupKey = ({ homeDatabase, group }: ShardedTable): string | undefined =>
  group === undefined ? undefined : `${String(group.id)} ${homeDatabase}`;

const relationKey = (homeDatabase: string, relation: number): string => `${String(relation)} ${homeDatabase}`;

/**
 * The sets of tables that a job moves together when it chooses them itself: those that foreign keys of the shard connect, and
 * the partitions of a group.
 * @param tables of one shard
 */
export function unitsOf(tables: readonly ShardedTable[]): readonly (readonly ShardedTable[])[] {
  const byRelation = new Map(tables.map((table) => [relationKey(table.homeDatabase, table.relation), table]));
  const byGroup = new Map<string | undefined, ShardedTable[]>();
  for (const table of tables.filter(({ group }) => group !== undefined))
    byGroup.set(groupKey(table), [...(byGroup.get(groupKey(table)) ?? []), table]);
  const seen = new Set<ShardedTable>();
  return tables.flatMap((first) => {
    if (seen.has(first)) return [];
    const unit = new Set([first]);
    for (const table of unit) {
      seen.add(table);
      const linked = table.linked.flatMap(
        (one) => byRelation.get(relationKey(table.homeDatabase, one)) ?? [],
      );
      for (const other of [...linked, ...(byGroup.get(groupKey(table)) ?? [])]) unit.add(other);
    }
    return [[...unit]];
  });
}

/** Warnings for a move of these tables of one shard: none, unless it takes only a part of a group. */
export function separationNotes(
  chosen: readonly ShardedTable[],
  known: readonly ShardedTable[],
): readonly string[] {
  const moving = new Set(chosen);
  const groups = new Set(chosen.flatMap((table) => groupKey(table) ?? []));
  const staying = known
    .filter((table) => table.shard === chosen[0]?.shard && !moving.has(table))
    .filter((table) => groups.has(groupKey(table) ?? ''))
    .map(({ homeDatabase, schema, name }) => `${homeDatabase}.${schema}.${name}`);
  if (staying.length === 0) return [];
  const more = staying.length > namesShown ? ` and ${String(staying.length - namesShown)} more` : '';
  return [
    'the move separates partitions with equal bounds, so their joins and transactions will be slower: ' +
      `move ${staying.slice(0, namesShown).join(', ')}${more} too, or run rebalance later`,
  ];
}
