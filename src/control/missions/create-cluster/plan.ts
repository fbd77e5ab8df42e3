import { parallel, serial, type Group } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { installShard } from '../clusters/replicate-shard.ts';
import { startComputeNode } from '../clusters/start-compute-node.ts';
import { startProxies } from '../proxies/start-proxies.ts';
import { clusterOrder } from './context.ts';
import type { CreateClusterParas } from './parameters.ts';
import { recordedCluster, stepPaths, type CreateClusterPrepared } from './prepared.ts';
import { activate } from './steps/activate.ts';
import { recordNodes } from './steps/record-nodes.ts';
import { register } from './steps/register.ts';
import { computeNodeId, type ComputeNodeId } from '../../../base/core/ids.ts';
import { connectStep } from '../clusters/connect-compute-node.ts';
import type { Context } from '../clusters/orders.ts';

/**
 * 1. Register the cluster.
 * 2. Start all engines in parallel. Each shard starts and checks its replication as soon as its own nodes
 *    run.
 * 3. Record the shards and nodes.
 * 4. Send the topology to the compute nodes and check that they read from every shard.
 * 5. Start the proxies and poolers, if the request asks for them.
 * 6. Activate the cluster.
 */
export function createClusterPlan(
  paras: CreateClusterParas,
  prepared: CreateClusterPrepared,
): Group<Services> {
  const order = clusterOrder(paras, prepared);
  return serial('create_cluster', `create cluster ${prepared.clusterName}`, [
    register(order),
    parallel('install', 'install storage and compute nodes', [
      ...order.shards.map(installShard),
      parallel('computers', 'start compute nodes', order.comps.map(startComputeNode)),
    ]),
    recordNodes(order),
    parallel(
      'connect',
      'connect the compute nodes to the shards',
      order.comps.map((comp) => connectStep(comp, (context) => recordedId(context, comp.index))),
    ),
    ...startProxies(paras, order.comps),
    activate(order),
  ]);
}

function recordedId(context: Context, index: number): ComputeNodeId {
  const id = context.outputOf(stepPaths.record, recordedCluster).computeNodeIds[index - 1];
  if (id === undefined) throw new RangeError(`no compute node ${String(index)} was recorded`);
  return computeNodeId(id);
}
