import type { ClusterId } from '../../../../base/core/ids.ts';
import type { WayBack } from '../../../../control/catalog/moves/ways-back.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { waysTo, type LeftShard } from '../../../../control/missions/delete-shard/old-tables.ts';
import { openWays } from '../../../../control/queries/tables/taken-tables.ts';
import { closeWayBack } from './way-back.ts';

/**
 * The way back of a move writes with the manager's account, so it would go on in a closed cluster.
 * @returns whether there was one
 */
export async function endAllWaysBack(context: Context, cluster: ClusterId): Promise<boolean> {
  const ways = (await openWays(context.services, context.signal)).filter(
    ({ clusterId }) => clusterId === cluster,
  );
  for (const way of ways) await end(context, way, 'makes the cluster a standby');
  return ways.length > 0;
}

/** A step of `delete_shard`. */
export function endWaysBack(shard: LeftShard): Step<Services> {
  return {
    kind: 'step',
    key: 'ways_back',
    title: `end the ways back to ${shard.shardName}`,
    deadlineMs: 3_600_000,
    async run(context) {
      for (const { way } of await waysTo(context, shard)) await end(context, way, 'deletes the old shard');
      return null;
    },
  };
}

async function end(context: Context, way: WayBack, why: string): Promise<void> {
  await closeWayBack(context, way, `job ${String(context.jobId)} ${why}`);
  await context.note(`move_back of job ${String(way.job)} is not possible any more`);
}
