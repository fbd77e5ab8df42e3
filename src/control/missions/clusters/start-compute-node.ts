import type { InstanceView } from '../../../base/core/agent-protocol.ts';
import type { Step } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { readClusterAccounts } from '../nodes/accounts.ts';
import { removeInstance, restartRetry, startInstance } from '../nodes/instances.ts';
import { computeSpec } from '../nodes/node-specs.ts';
import type { ComputeOrder, Context } from './orders.ts';

const deadlineMs = 120_000;

export function startComputeNode(order: ComputeOrder): Step<Services> {
  const { place } = order;
  return {
    kind: 'step',
    key: `comp_${String(order.index)}`,
    title: `start compute node ${String(order.index)} on ${place.hostaddr}`,
    weight: 2,
    deadlineMs,
    retry: restartRetry,
    async run(context) {
      const { instanceId, port } = await startComputeInstance(context, order);
      return { instanceId, port };
    },
    async undo(context) {
      const { hostaddr, agentPort } = place;
      const instanceId = order.instanceOf(order.clusterOf(context));
      const reason = `job ${String(context.jobId)} was undone`;
      await removeInstance(context.services, { instanceId, hostaddr, agentPort, reason }, context.signal);
    },
  };
}

/** Can be repeated. */
export async function startComputeInstance(context: Context, order: ComputeOrder): Promise<InstanceView> {
  const { place, sizing, version } = order;
  const { services, signal } = context;
  const cluster = order.clusterOf(context);
  const { compute_superuser: superuser } = await readClusterAccounts(services, cluster, signal);
  const instanceId = order.instanceOf(cluster);
  const labels = { cluster: order.clusterName, role: 'compute' };
  const view = await startInstance(
    services,
    {
      instanceId,
      hostaddr: place.hostaddr,
      agentPort: place.agentPort,
      machineType: 'computer',
      spec: (port) => ({
        ...computeSpec(services, { place, sizing, labels, superuser }, port),
        ...(version !== undefined && { version }),
      }),
    },
    signal,
  );
  for (const warning of view.warnings) await context.note(`${place.hostaddr}: ${warning}`);
  return view;
}
