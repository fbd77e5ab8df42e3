import type { InstanceView } from '../../../base/core/agent-protocol.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { instanceId, type ShardId } from '../../../base/core/ids.ts';
import { colonAddress } from '../../../base/core/model.ts';
import { sleep } from '../../../base/core/timing.ts';
import { prepareForUpgrade } from '../../../base/engines/mysql/warm-restart.ts';
import type { Context } from '../clusters/orders.ts';
import { answerOf } from '../nodes/held-by-others.ts';
import { readShard } from '../nodes/shard-now.ts';
import { restartedNodeOf, type RestartedNode } from '../restarts/restart.ts';
import { hasNoSpare, restartStorageNode } from '../restarts/storage-node.ts';
import type { StorageUpdate } from './prepared.ts';
import { surveyShard, viewOf } from './survey.ts';

const startPollMs = 500;

export const hasKind = (error: unknown, ...kinds: readonly KlusterError['kind'][]): boolean =>
  error instanceof KlusterError && kinds.includes(error.kind);

const isFirstStart = ({ state, pid, restarts }: InstanceView): boolean =>
  state === 'starting' && pid !== null && restarts === 0;

/** The first start of a new version checks every table, which can take an hour. It must not be interrupted. */
export async function afterStart(context: Context, node: RestartedNode): Promise<InstanceView> {
  for (;;) {
    const view = await viewOf(context, node);
    if (!isFirstStart(view)) return view;
    await sleep(startPollMs, context.signal);
  }
}

/** Restarts a node with this version, unless it runs it already. Returns when it has caught up. */
export async function runVersion(
  context: Context,
  shard: ShardId,
  node: RestartedNode,
  version: string,
): Promise<void> {
  const { services, signal } = context;
  const restart = (): Promise<void> =>
    restartStorageNode(context, shard, node, {
      reason: version,
      asPrimary: 'refuse',
      isDone: async () => (await viewOf(context, node)).engineVersion === version,
      async whileStopped() {
        await services.agents.of(node).setVersion(instanceId(node.instanceId), version, { signal });
      },
    });
  if ((await afterStart(context, node)).engineVersion !== version) {
    const { access } = await readShard(services, shard, signal);
    await answerOf(signal, () => access.mysql(node, signal, prepareForUpgrade));
  }
  try {
    await restart();
  } catch (error) {
    // The agent answers before a long start has ended.
    const isLate =
      hasKind(error, 'instance_start_failed') && (await afterStart(context, node)).state === 'running';
    if (!isLate) throw error;
    await restart();
  }
}

/**
 * Gives a replica, or the only node of a shard, the new version.
 * @throws KlusterError update_stopped if it does not come back
 */
export async function updateStorageNode(
  context: Context,
  shard: ShardId,
  node: StorageUpdate,
): Promise<void> {
  try {
    await runVersion(context, shard, node, node.to);
  } catch (error) {
    const isLost = hasKind(
      error,
      'instance_start_failed',
      'step_deadline',
      'engine_missing',
      'version_mismatch',
    );
    if (!isLost || context.signal.aborted) throw error;
    const remedy = (await startFormer(context, shard, node))
      ? `It runs ${node.from} again`
      : 'If it is still down, remove the cause or copy it again with rebuild_node';
    throw new KlusterError(
      'update_stopped',
      `${colonAddress(node)} has not come back with MySQL ${node.to}. ${remedy}. The reason: ${errorText(error)}`,
    );
  }
}

/**
 * Tries the former version if the new one has never touched the data, or if the shard cannot work without the node. A
 * server refuses data whose upgrade has gone too far.
 * @returns whether it runs
 */
async function startFormer(context: Context, shard: ShardId, node: StorageUpdate): Promise<boolean> {
  const { services, signal } = context;
  const { state, engineVersion } = await viewOf(context, node);
  if (state === 'running') return false;
  if (engineVersion !== node.from && !hasNoSpare(await readShard(services, shard, signal))) return false;
  const agent = services.agents.of(node);
  const id = instanceId(node.instanceId);
  await agent.stop(id, 'immediate', { signal });
  try {
    await agent.setVersion(id, node.from, { signal });
    await agent.start(id, { signal });
    return true;
  } catch (error) {
    if (!hasKind(error, 'instance_start_failed', 'engine_missing', 'version_mismatch')) throw error;
    await context.note(
      `${colonAddress(node)} does not start with MySQL ${node.from} either: ${errorText(error)}`,
    );
    return false;
  }
}

/**
 * Ends a restart that a crash has interrupted; no other node may stop before this one is back. Only this job can have
 * stopped the replica: the job does not begin with a stopped node, and it has the lock of the cluster.
 */
export async function resumeRestart(context: Context, shard: ShardId, to: string): Promise<void> {
  const { now, nodes } = await surveyShard(context, shard);
  for (const { node, version } of nodes) {
    if (node.status === 'manual_stop' && node.id !== now.primary.id)
      await updateStorageNode(context, shard, { ...restartedNodeOf(node), from: version, to });
  }
}

/**
 * Updates all replicas that have another version now. They are not known in advance: a repair copies a node from the
 * primary, and a failover makes a replica of the primary.
 */
export async function updateReplicas(context: Context, shard: ShardId, to: string): Promise<void> {
  await resumeRestart(context, shard, to);
  const { now, nodes } = await surveyShard(context, shard);
  const replicas = nodes.filter(({ node }) => node.id !== now.primary.id);
  // A node that has restarted may still be catching up, and no other may stop before that.
  const begun = replicas.filter(({ version }) => version === to);
  for (const { node, version } of [...begun, ...replicas.filter((replica) => !begun.includes(replica))])
    await updateStorageNode(context, shard, { ...restartedNodeOf(node), from: version, to });
}

/** Whether the primary has the new version. There is no way back then, because it may have logged what older ones cannot apply. */
export async function isSwitched(context: Context, shard: ShardId, to: string): Promise<boolean> {
  const { primary } = await readShard(context.services, shard, context.signal);
  return (await viewOf(context, primary)).engineVersion === to;
}
