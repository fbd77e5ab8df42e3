import { computeNodeId, type ClusterId } from '../../../base/core/ids.ts';
import type { NodeStatus } from '../../../base/core/model.ts';
import { checkComputeNode } from '../../ha/act/check-compute-node.ts';
import type { Context } from '../clusters/orders.ts';
import { awaitAdmission, drainAndRestart } from './drain-compute-node.ts';
import { holdClients, poolersOf } from './poolers.ts';
import { cleanUpMs, isRunning, stopAndStart, type Restart, type RestartedNode } from './restart.ts';

/**
 * Drains a compute node, and restarts it. Clients of its pooler wait and stay connected; other clients are disconnected between
 * two transactions. Returns when the node can read from every shard.
 */
export async function restartComputeNode(
  context: Context,
  cluster: ClusterId,
  node: RestartedNode,
  restart: Restart,
): Promise<void> {
  const { services, signal } = context;
  const drained = { ...node, clusterId: cluster };
  const check = (): Promise<void> => checkComputeNode(services.catalog, computeNodeId(node.nodeId), signal);
  if ((await isRunning(context, node)) && (await restart.isDone?.(context)) === true) {
    // An earlier attempt may have ended just after the restart.
    await holdClients(context, await poolersOf(context, cluster, node.nodeId), false);
    await setStatus(context, node, { from: 'manual_stop', to: 'inactive' });
    await check();
  } else {
    await drainAndRestart(context, drained, async () => {
      await restartNow(context, node, restart);
      await check();
    });
  }
  await awaitAdmission(context, drained);
}

/** The node is recorded as stopped meanwhile, so that the health checks do not report it. */
async function restartNow(context: Context, node: RestartedNode, restart: Restart): Promise<void> {
  try {
    await setStatus(context, node, { to: 'manual_stop' });
    await stopAndStart(context, node, restart);
  } finally {
    await setStatus({ ...context, signal: AbortSignal.timeout(cleanUpMs) }, node, { to: 'inactive' });
  }
}

async function setStatus(
  { services, signal }: Context,
  { nodeId }: RestartedNode,
  { from, to }: { readonly from?: NodeStatus; readonly to: NodeStatus },
): Promise<void> {
  const { database, computeNodes } = services.catalog;
  const id = computeNodeId(nodeId);
  await database.write(async (sql) => {
    if (from === undefined || (await computeNodes.find(sql, id))?.status === from)
      await computeNodes.setStatus(sql, id, to);
  }, signal);
}
