import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress, type StorageNode } from '../../../base/core/model.ts';
import { defineMission } from '../../jobs/mission.ts';
import type { Services } from '../../jobs/services.ts';
import { chooseTarget } from '../manual-switch/request.ts';
import type { ManualSwitchPrepared } from '../manual-switch/parameters.ts';
import {
  controlInstanceParas,
  controlInstancePrepared,
  controlledAt,
  type ControlInstanceParas,
  type ControlledNode,
} from './parameters.ts';
import { controlInstancePlan } from './plan.ts';
import { requireQuorumWithout } from '../restarts/quorum.ts';
import { nodesLock } from '../../jobs/job-shard.ts';

/** Starts, stops or restarts one storage node, compute node or proxy. */
export const controlInstance = defineMission<Services>()({
  jobType: 'control_instance',
  aliases: [],
  touches: 'named clusters',
  summary: 'Start, stop or restart a storage node, compute node, proxy or pooler',
  paras: controlInstanceParas,
  prepared: controlInstancePrepared,
  example: { hostaddr: '192.168.0.2', port: '57001', control: 'restart', machine_type: 'storage' },
  doneText: 'control instance successfully',
  priority: 'repair',

  async admit(services, paras) {
    const { kind, node } = await chosenNode(services, paras);
    const nodes = nodesLock(node.clusterId, kind === 'storage' ? node.shardId : 0);
    return { admitted: true, locks: [`cluster:${String(node.clusterId)}`, nodes] };
  },

  async prepare(context, paras) {
    const { services, signal } = context;
    const { kind, node } = await chosenNode(services, paras, signal);
    if (kind === 'storage' && paras.control !== 'start' && paras.keep_quorum === true)
      await requireQuorumWithout(context, node);
    const { hostaddr, port, agentPort } = node;
    const handOver =
      kind === 'storage' && paras.control !== 'start' ? await successorOf(services, node, signal) : null;
    const waits = kind === 'storage' && node.memberState === 'source' && handOver === null;
    return {
      instanceId: node.instanceId,
      hostaddr,
      port,
      agentPort,
      shardId: kind === 'storage' ? node.shardId : null,
      killed: waits && (await isSemiSync(services, node, signal)),
      handOver,
    };
  },

  plan: (paras, prepared) => controlInstancePlan(paras, prepared),

  attachment: () => ({}),
});

/** @throws KlusterError instance_address_unknown, also when the node is of the other type */
async function chosenNode(
  services: Services,
  paras: ControlInstanceParas,
  signal?: AbortSignal,
): Promise<ControlledNode> {
  const found = await controlledAt(services, paras, signal);
  const type = found.kind === 'storage' ? 'storage' : 'computer';
  if (paras.machine_type === undefined || paras.machine_type === type) return found;
  throw new KlusterError(
    'instance_address_unknown',
    `paras.machine_type is ${paras.machine_type}, but ${colonAddress(found.node)} is a ${found.kind === 'proxy' ? found.node.kind : `${found.kind} node`}`,
  );
}

async function isSemiSync({ catalog }: Services, node: StorageNode, signal: AbortSignal): Promise<boolean> {
  return (await catalog.shardRecords.get(node.shardId, signal)).cluster.haMode === 'rbr';
}

/**
 * Chooses the new primary before a primary is stopped. Null if the node is no primary, or the only active
 * node.
 * @throws KlusterError switchover_refused when no other node can take over
 */
async function successorOf(
  services: Services,
  node: StorageNode,
  signal: AbortSignal,
): Promise<ManualSwitchPrepared | null> {
  if (node.memberState !== 'source') return null;
  const { cluster, shard, nodes } = await services.catalog.shardRecords.get(node.shardId, signal);
  const others = nodes.filter(({ id, status }) => id !== node.id && status === 'active');
  if (others.length === 0) return null;
  return chooseTarget(services, { cluster, shard, master: node, assigned: null }, signal);
}
