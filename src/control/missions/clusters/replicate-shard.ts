import { parallel, serial, type Group, type Step, type StepContext } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { restartRetry } from '../nodes/instances.ts';
import { freshShard, type ShardOrder } from './orders.ts';
import { startReplication } from './shard-replication.ts';
import { startStorageNode } from './start-storage-node.ts';
import { testReplicatedWrite } from './test-write.ts';

/** In ms; members join their group one after another, and each takes some seconds. */
const deadlineMs = 180_000;

export function replicateShard(order: ShardOrder): Step<Services> {
  return {
    kind: 'step',
    key: 'replicate',
    title: `start replication of ${order.name}`,
    weight: 2,
    deadlineMs,
    retry: restartRetry,
    async run(context) {
      await replicate(context, order);
      return null;
    },
  };
}

async function replicate(context: StepContext<Services>, order: ShardOrder): Promise<void> {
  await startReplication(await freshShard(context, order), order, context.signal);
}

export function testShard(order: ShardOrder): Step<Services> {
  return {
    kind: 'step',
    key: 'prove',
    title: `check a replicated write on ${order.name}`,
    deadlineMs,
    retry: restartRetry,
    async run(context) {
      // A server that was restarted since the last attempt is read-only and has no source. An mgr group
      // continues without it and must not be bootstrapped twice.
      if (context.attempt > 1 && order.haMode !== 'mgr') await replicate(context, order);
      await testReplicatedWrite(await freshShard(context, order), order, context.signal);
      return null;
    },
  };
}

/** Starts all nodes of a shard in parallel, then starts the replication and checks it. */
export const installShard = (order: ShardOrder): Group<Services> => installShardWith(order, []);

/** @param preparations run when the nodes have started */
export function installShardWith(
  order: ShardOrder,
  preparations: readonly Step<Services>[],
): Group<Services> {
  const { name } = order;
  return serial(name, `install ${name}`, [
    parallel(
      'nodes',
      `start the nodes of ${name}`,
      order.nodes.map((place, index) => startStorageNode(order, place, index + 1)),
    ),
    ...preparations,
    replicateShard(order),
    testShard(order),
  ]);
}
