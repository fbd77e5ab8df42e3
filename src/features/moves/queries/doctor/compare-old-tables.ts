import type { JobId } from '../../../../base/core/ids.ts';
import { colonAddress } from '../../../../base/core/model.ts';
import { isOldTableOf } from '../../../../base/engines/mysql/user-tables.ts';
import type { WayBack } from '../../../../control/catalog/moves/ways-back.ts';
import type { DoctorCheck } from '../../../../control/queries/doctor/check.ts';
import { type Facts, type ShardFacts } from '../../../../control/queries/doctor/facts.ts';
import { defineFindings, type Finding } from '../../../../control/queries/doctor/findings.ts';
import { UnderWay } from '../../../../control/queries/doctor/under-way.ts';
import { openWays } from '../../../../control/queries/tables/taken-tables.ts';

const finding = defineFindings({
  way_back_lost:
    'The reason is in cluster_scheduler_jobs. move_back is not possible any more; expand_cluster can move the tables to their old shard.',
  old_tables_kept:
    'The tables were moved to another shard, and these copies do not change any more. Drop them when you do not need them.',
});

const namesShown = 5;

/** Old tables of moves that cannot be reversed any more. They only need disk space. */
function compareOldTables(shard: ShardFacts, waysBack: readonly JobId[]): readonly Finding[] {
  const primary = shard.nodes.find(({ node }) => node.memberState === 'source')?.node;
  const there = primary === undefined ? undefined : shard.details.get(colonAddress(primary))?.oldTables;
  const left = (there ?? []).filter((name) => !isOldTableOf(waysBack, name));
  if (left.length === 0) return [];
  const more = left.length > namesShown ? ` and ${String(left.length - namesShown)} more` : '';
  const why = `the database kluster_moved has ${left.slice(0, namesShown).join(', ')}${more}`;
  return [finding('old_tables_kept', `cluster ${String(shard.cluster.id)} ${shard.shard.name}`, why)];
}

export function compareWaysBack(
  facts: Facts,
  ways: readonly Pick<WayBack, 'job' | 'status'>[],
): readonly Finding[] {
  const underWay = new UnderWay(facts.catalog);
  const jobs = ways.map(({ job }) => job);
  return [
    ...ways
      .filter(({ status }) => status === 'failed')
      .map(({ job }) =>
        finding('way_back_lost', `job ${String(job)}`, 'the old tables lack changes of the moved tables'),
      ),
    ...facts.shards
      .filter(({ cluster }) => !underWay.cluster(cluster.id))
      .flatMap((shard) => compareOldTables(shard, jobs)),
  ];
}

export const oldTablesCheck: DoctorCheck = {
  run: async (services, facts, { signal }) => ({
    findings: compareWaysBack(facts, await openWays(services, signal)),
  }),
};
