import { Check } from 'typebox/value';
import { defineMission } from '../../../../control/jobs/mission.ts';
import { serial } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { childJob } from '../../../../control/missions/child-job.ts';
import { rebalanceParas } from './parameters.ts';
import { planMoves, rebalancePrepared } from './plan-moves.ts';
import { stalledMs } from '../../../../base/core/progress.ts';

const admitMs = 20_000;

/**
 * Each move is a separate job that can be reversed. Finished moves stay if a later one fails or is cancelled.
 */
export const rebalance = defineMission<Services>()({
  jobType: 'rebalance',
  aliases: [],
  touches: 'named clusters',
  summary: 'Move tables between the shards of a cluster to balance them, or to empty one',
  paras: rebalanceParas,
  prepared: rebalancePrepared,
  example: { cluster_id: '1', by: 'size' },
  doneText: 'rebalance successfully',

  async admit(services, paras) {
    await planMoves(services, paras, AbortSignal.timeout(admitMs));
    // The lock of the cluster is taken by each move.
    return { admitted: true, locks: [`rebalance:${String(paras.cluster_id)}`] };
  },

  prepare: ({ services, signal }, paras) => planMoves(services, paras, signal),

  plan: ({ cluster_id: cluster, empty_shard_id: empty, reverse_window: window, dry_run: isDry }, { moves }) =>
    serial(
      'rebalance',
      'move tables between shards',
      (isDry === true ? [] : moves).map(({ tables, from, to }, index) =>
        childJob({
          key: `move_${String(index + 1)}`,
          title: `move ${tables.join(', ')} from shard ${String(from)} to ${String(to)}`,
          deadlineMs: stalledMs,
          jobType: 'expand_cluster',
          paras: () => ({
            cluster_id: cluster,
            src_shard_id: from,
            dst_shard_id: to,
            table_list: tables,
            // A shard with old tables cannot be deleted, so they are dropped at once when a shard is emptied.
            drop_old_table: empty === undefined ? '0' : '1',
            ...(window !== undefined && { reverse_window: window }),
          }),
          result: ({ id }) => ({ move_id: id }),
        }),
      ),
    ),

  expectedMs: ({ moves }) => moves.reduce((sum, { seconds = 0 }) => sum + seconds * 1000, 0),

  attachment: ({ prepared }) => (Check(rebalancePrepared, prepared) ? { ...prepared } : null),
});
