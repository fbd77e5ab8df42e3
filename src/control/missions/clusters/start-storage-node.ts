import { metadataClusterId } from '../../../base/core/ids.ts';
import type { Step } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { storageAccounts } from '../nodes/accounts.ts';
import { removeInstance, restartRetry, startInstance } from '../nodes/instances.ts';
import { serverIdOf, storageSpec } from '../nodes/node-specs.ts';
import type { ShardOrder } from './orders.ts';
import type { StoragePlace } from '../placing/places.ts';

/**
 * In ms; copying the template, starting the engine and creating the accounts normally takes seconds, but much
 * longer on a loaded machine.
 */
const deadlineMs = 180_000;

/** @param node number of the node in its shard, from 1 */
export function startStorageNode(order: ShardOrder, place: StoragePlace, node: number): Step<Services> {
  const { name, sizing } = order;
  return {
    kind: 'step',
    key: `node_${String(node)}`,
    title: `start node ${String(node)} of ${name} on ${place.hostaddr}`,
    weight: 4,
    deadlineMs,
    retry: restartRetry,
    async run(context) {
      const { services, signal } = context;
      const cluster = order.clusterOf(context);
      const accounts = await storageAccounts(services, cluster, signal);
      const instanceId = order.instanceOf(cluster, node);
      const view = await startInstance(
        services,
        {
          instanceId,
          hostaddr: place.hostaddr,
          agentPort: place.agentPort,
          machineType: 'storage',
          spec: (port) =>
            storageSpec(
              services,
              {
                place,
                sizing,
                serverId: serverIdOf(context.jobId, node),
                groupName: order.haMode === 'mgr' ? order.groupName : undefined,
                labels: {
                  cluster: order.clusterName,
                  shard: name,
                  role: cluster === metadataClusterId ? 'metadata' : 'storage',
                },
                accounts,
              },
              port,
            ),
        },
        signal,
      );
      for (const warning of view.warnings) await context.note(`${place.hostaddr}: ${warning}`);
      return { instanceId, port: view.port };
    },
    async undo(context) {
      const { hostaddr, agentPort } = place;
      const instanceId = order.instanceOf(order.clusterOf(context), node);
      const reason = `job ${String(context.jobId)} was undone`;
      await removeInstance(context.services, { instanceId, hostaddr, agentPort, reason }, context.signal);
    },
  };
}
