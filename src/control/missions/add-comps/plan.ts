import { clusterId, computeNodeId, instanceId } from '../../../base/core/ids.ts';
import { parallel, pointOfNoReturn, serial, type Group } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { checkComputeNode } from '../../ha/act/check-compute-node.ts';
import { connectComputeNode, connectStep } from '../clusters/connect-compute-node.ts';
import { raiseConnectionLimits } from '../clusters/connection-limits.ts';
import type { ComputeOrder, Context } from '../clusters/orders.ts';
import { awaitServing, definitionsDeadlineMs } from '../clusters/remake-compute-node.ts';
import { nodeSizing } from '../placing/sizing.ts';
import { startComputeNode } from '../clusters/start-compute-node.ts';
import { updateComputeNode } from '../clusters/update-compute-nodes.ts';
import { startProxies } from '../proxies/start-proxies.ts';
import { recordedComps, stepPaths, type AddCompsPrepared } from './prepared.ts';
import { activate } from './steps/activate.ts';
import { copiedVariables, copyVariables } from './steps/copy-variables.ts';
import { recordComps } from './steps/record-comps.ts';
import { besideSwitchovers } from '../shared-locks.ts';

/**
 * 1. Start the compute nodes and record them as being created.
 * 2. Send them the topology and check that they read every shard. Wait until they have all definitions.
 * 3. Raise the connection limits of the shards and of the metadata servers.
 * 4. Start a proxy and a pooler beside each, if the cluster has them.
 * 5. Point of no return: make the compute nodes active and send the new topology to all compute nodes.
 */
export function addCompsPlan(prepared: AddCompsPrepared): Group<Services> {
  const orders = computeOrders(prepared);
  const idOf = (index: number) => (context: Context) => {
    const comp = context.outputOf(stepPaths.record, recordedComps).comps[index];
    if (comp === undefined) throw new RangeError(`compute node ${String(index + 1)} was not recorded`);
    return computeNodeId(comp.id);
  };
  return serial('add_comps', `add compute nodes to ${prepared.clusterName}`, [
    parallel('install', 'start the compute nodes', orders.map(startComputeNode)),
    recordComps(prepared, orders),
    ...(prepared.copiesVariables === true ? [copyVariables(prepared)] : []),
    parallel(
      'connect',
      'connect the compute nodes to the shards',
      orders.map((order, index) =>
        besideSwitchovers({
          ...connectStep(order, idOf(index)),
          deadlineMs: definitionsDeadlineMs,
          async run(context: Context) {
            await connectComputeNode(context.services, idOf(index)(context), context.signal);
            await awaitServing(context, idOf(index)(context), {
              settings: copiedVariables(context, prepared),
            });
            return null;
          },
        }),
      ),
    ),
    {
      kind: 'step',
      key: 'connections',
      title: 'allow more connections on the storage nodes',
      deadlineMs: 240_000,
      run: (context) => raiseConnectionLimits(context, clusterId(prepared.clusterId), true).then(() => null),
    },
    ...startProxies(prepared.settings, orders),
    pointOfNoReturn,
    activate(prepared, orders),
    parallel('tell', 'update all compute nodes', [
      ...orders.map(({ index }) => {
        const key = `new_${String(index)}`;
        return updateComputeNode(key, `new compute node ${String(index)}`, idOf(index - 1), checkComputeNode);
      }),
      ...prepared.others.map(({ id, name }) => updateComputeNode(name, name, () => computeNodeId(id))),
    ]),
  ]);
}

function computeOrders({ settings, ...prepared }: AddCompsPrepared): readonly ComputeOrder[] {
  const sizing = nodeSizing({ ...settings, comps: prepared.others.length + prepared.comps.length });
  return prepared.comps.map((comp, index) => ({
    clusterName: prepared.clusterName,
    sizing,
    place: comp.place,
    index: index + 1,
    clusterOf: () => clusterId(prepared.clusterId),
    instanceOf: () => instanceId(comp.instanceId),
  }));
}
