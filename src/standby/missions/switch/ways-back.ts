import type { ClusterId } from '../../../core/ids.ts';
import type { Context } from '../../../missions/clusters/orders.ts';
import { closeWayBack, openWays } from '../../../moves/missions/expand-cluster/way-back.ts';

/**
 * The way back of a move writes with the manager's account, so it would go on in a closed cluster.
 * @returns whether there was one
 */
export async function endWaysBack(context: Context, cluster: ClusterId): Promise<boolean> {
  const ways = (await openWays(context.services, context.signal)).filter(
    ({ clusterId }) => clusterId === cluster,
  );
  for (const way of ways) {
    await closeWayBack(context, way, `job ${String(context.jobId)} makes the cluster a standby`);
    await context.note(`move_back of job ${String(way.job)} is not possible any more`);
  }
  return ways.length > 0;
}
