import type { JobId } from '../../../core/ids.ts';
import { colonAddress } from '../../../core/model.ts';
import { isOldTableOf } from '../../../engines/mysql/user-tables.ts';
import type { ShardFacts } from '../../../queries/doctor/facts.ts';
import { finding, type Finding } from '../../../queries/doctor/findings.ts';

const namesShown = 5;

/** Old tables of moves that cannot be reversed any more. They only need disk space. */
export function compareOldTables(shard: ShardFacts, waysBack: readonly JobId[]): readonly Finding[] {
  const primary = shard.nodes.find(({ node }) => node.memberState === 'source')?.node;
  const there = primary === undefined ? undefined : shard.details.get(colonAddress(primary))?.oldTables;
  const left = (there ?? []).filter((name) => !isOldTableOf(waysBack, name));
  if (left.length === 0) return [];
  const more = left.length > namesShown ? ` and ${String(left.length - namesShown)} more` : '';
  const why = `the database kluster_moved has ${left.slice(0, namesShown).join(', ')}${more}`;
  return [finding('old_tables_kept', `cluster ${String(shard.cluster.id)} ${shard.shard.name}`, why)];
}
