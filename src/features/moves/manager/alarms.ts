import type { Problem } from '../../../control/catalog/history/alarms.ts';
import type { Later } from '../../../control/catalog/later-work.ts';
import type { AlarmCheck } from '../../../control/manager/alarms/problems.ts';

/** Tables that were moved to another shard, and whose old copies have missed a change. */
function problemOfWayBack({ job, clusterId }: Pick<Later<unknown>, 'job' | 'clusterId'>): Problem {
  return {
    key: `way_back:${String(job)}`,
    type: 'way_back_lost',
    level: 'ERROR',
    clusterId,
    shardId: null,
    computeNodeId: null,
    jobId: job,
    info: {
      cluster_id: String(clusterId),
      message: `move_back of job ${String(job)} is not possible any more; cluster_scheduler_jobs has the reason`,
    },
  };
}

export const lostWaysBack: AlarmCheck = async (catalog, sql) => {
  const ways = await catalog.waysBack.list(sql);
  return { certain: ways.filter(({ status }) => status === 'failed').map((way) => problemOfWayBack(way)) };
};
