import type { GroupedPartition } from '../../../base/engines/postgres/partition-groups.ts';
import { defineFindings, type Finding } from '../../../control/queries/doctor/findings.ts';

const finding = defineFindings({
  partitions_apart:
    'Answers are right, but joins and transactions of these partitions need several shards. Run kluster rebalance. Partitions that foreign keys tie to an ordinary table need expand_cluster.',
});

const groupsShown = 5;

/**
 * The groups of partitions of one database that are on several shards.
 * @param where the cluster and the database
 */
export function groupsApart(partitions: readonly GroupedPartition[], where: string): readonly Finding[] {
  // The first partition of each group on each shard.
  const groups = new Map<number, Map<number, string>>();
  for (const { group, shard, name } of partitions) {
    const places = groups.get(group) ?? new Map<number, string>();
    groups.set(group, places.set(shard, places.get(shard) ?? name));
  }
  const apart = [...groups.values()]
    .filter((places) => places.size > 1)
    .map((places) => [...places].map(([shard, name]) => `${name} on shard ${String(shard)}`).join(', '));
  if (apart.length === 0) return [];
  const more = apart.length > groupsShown ? `; and ${String(apart.length - groupsShown)} more groups` : '';
  const why = `partitions with equal bounds are on different shards: ${apart.slice(0, groupsShown).join('; ')}${more}`;
  return [finding('partitions_apart', where, why)];
}
