import { shardId, type ShardId } from '../../../base/core/ids.ts';
import { colonAddress, type HostPort } from '../../../base/core/model.ts';
import { sleep } from '../../../base/core/timing.ts';
import { isPassingFault } from '../../../base/engines/faults.ts';
import { isLoadingBufferPool } from '../../../base/engines/mysql/warm-restart.ts';
import { serial, type Group, type PlanNode, type RetryPolicy, type Step } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import type { Context } from '../clusters/orders.ts';
import { handOverSteps } from '../manual-switch/plan.ts';
import { chooseTarget } from '../manual-switch/request.ts';
import { cloneDeadlineMs } from '../nodes/clone-node.ts';
import { failoverRetry } from '../nodes/instances.ts';
import { readShard, type ShardNow } from '../nodes/shard-now.ts';
import { goBack } from './go-back.ts';
import type { ShardUpdate, StorageUpdate } from './prepared.ts';
import { hasKind, isSwitched, updateReplicas, updateStorageNode } from './storage-node.ts';
import { waitForShard } from './waits.ts';

/** A failover or a lagging replica is no reason to undo the whole update. */
const retry: RetryPolicy = {
  ...failoverRetry,
  isPassing: (error) => isPassingFault(error) || hasKind(error, 'restart_refused', 'switchover_refused'),
};

/** An undo may copy all data. */
const longStep = { kind: 'step', deadlineMs: cloneDeadlineMs, retry } as const;

/** In ms; after this time a primary with a cold cache is better than more waiting. */
const warmUpMs = 600_000;
const warmUpPollMs = 500;

/** Can be undone. */
export const replicaSteps = (shard: ShardUpdate): Group<Services> =>
  serial(
    shard.name,
    `update the replicas of ${shard.name}`,
    shard.replicas.flatMap((node) => [waitForShard(String(node.nodeId), shard), replicaStep(shard, node)]),
  );

function replicaStep(shard: ShardUpdate, node: StorageUpdate): Step<Services> {
  const id = shardId(shard.shardId);
  return {
    ...longStep,
    key: `node_${String(node.nodeId)}`,
    title: `update ${colonAddress(node)} from MySQL ${node.from} to ${node.to}`,
    weight: 10,
    async run(context) {
      const { nodes, primary } = await readShard(context.services, id, context.signal);
      // After a failover to this node, it is updated with the primaries.
      if (primary.id !== node.nodeId && nodes.some((other) => other.id === node.nodeId))
        await updateStorageNode(context, id, node);
      return null;
    },
    undo: (context) => goBack(context, id, node),
  };
}

/** @param afterSwitch the point of no return, for the first shard */
export function primarySteps(
  shard: ShardUpdate,
  afterSwitch: readonly PlanNode<Services>[],
): Group<Services> {
  const { name, to, primary } = shard;
  const id = shardId(shard.shardId);
  const switchStep: Step<Services> = {
    ...longStep,
    key: 'switch',
    title: `make a node with MySQL ${to} the primary of ${name}`,
    weight: 2,
    run: (context) => switchOver(context, id, to).then(() => null),
  };
  const lastStep: Step<Services> = {
    ...longStep,
    key: 'primary',
    title: shard.hasReplicas
      ? `update the former primary of ${name} to MySQL ${to}`
      : `update ${name} to MySQL ${to}`,
    weight: 10,
    async run(context) {
      const now = await readShard(context.services, id, context.signal);
      if (now.nodes.length === 1 && now.primary.id === primary?.nodeId)
        await updateStorageNode(context, id, primary);
      else {
        // Only after a failover to the former primary is there something to switch.
        await switchOver(context, id, to);
        await updateReplicas(context, id, to);
      }
      return null;
    },
  };
  return serial(name, `update the primary of ${name}`, [
    waitForShard('primary', shard),
    ...(shard.hasReplicas ? [switchStep] : []),
    ...afterSwitch,
    lastStep,
  ]);
}

async function switchOver(context: Context, id: ShardId, to: string): Promise<void> {
  const { services, signal } = context;
  if (await isSwitched(context, id, to)) return;
  await updateReplicas(context, id, to);
  if (await isSwitched(context, id, to)) return;
  const now = await readShard(services, id, signal);
  const chosen = await chooseTarget(services, { ...now, master: now.primary, assigned: null }, signal);
  await warmUp(context, now, chosen.target);
  for (const step of handOverSteps({ ...chosen, isLeaving: true })) await step.run(context);
}

/** A restarted server reads the pages that it had in memory before. */
async function warmUp({ signal }: Context, { access }: ShardNow, node: HostPort): Promise<void> {
  const deadline = performance.now() + warmUpMs;
  while (performance.now() < deadline && (await access.mysql(node, signal, isLoadingBufferPool)))
    await sleep(warmUpPollMs, signal);
}
