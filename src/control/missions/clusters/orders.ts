import type { ClusterId, InstanceId } from '../../../base/core/ids.ts';
import type { HaMode } from '../../../base/core/model.ts';
import type { StepContext } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { readClusterAccounts } from '../nodes/accounts.ts';
import { groupPortOffset } from '../nodes/node-specs.ts';
import type { NodePlace } from '../nodes/shard-now.ts';
import { startedInstance, type ComputePlace, type StoragePlace } from '../placing/places.ts';
import type { FreshShard, ShardMember } from './shard-replication.ts';
import type { NodeSizing } from '../placing/sizing.ts';

export type Context = StepContext<Services>;

/** A shard that a job creates, in a new or an existing cluster. */
export interface ShardOrder {
  readonly clusterName: string;
  readonly haMode: HaMode;
  /** Acknowledgements per commit; 0 without replication. */
  readonly fullsyncLevel: number;
  readonly sizing: NodeSizing;
  /** `shard_<n>`; also the key of the steps that make it. */
  readonly name: string;
  /** Name of the replication group (ha_mode mgr). */
  readonly groupName: string;
  /** The first becomes the primary. */
  readonly nodes: readonly StoragePlace[];
  /** Path of the group of steps that the shard's own group is in. */
  readonly parent: string;
  clusterOf(context: Context): ClusterId;
  /** Nodes are numbered from 1. */
  instanceOf(cluster: ClusterId, node: number): InstanceId;
}

/** A compute node that a job creates. */
export interface ComputeOrder {
  readonly clusterName: string;
  readonly sizing: NodeSizing;
  readonly place: ComputePlace;
  /** Major version of PostgreSQL. Default: the newest one of the machine. */
  readonly version?: string;
  /** Number among the compute nodes of the job, from 1. */
  readonly index: number;
  clusterOf(context: Context): ClusterId;
  instanceOf(cluster: ClusterId): InstanceId;
}

/** Path of the step that starts the node; nodes are numbered from 1. */
export function storageNodePath(order: Pick<ShardOrder, 'parent' | 'name'>, node: number): string {
  return `${order.parent}/${order.name}/nodes/node_${String(node)}`;
}

/** A node with the port that its first step has found; nodes are numbered from 1. */
export function placeOf(context: Context, order: ShardOrder, node: number): NodePlace {
  const place = order.nodes[node - 1];
  if (place === undefined) throw new RangeError(`no node ${String(node)} in the plan`);
  const { port } = context.outputOf(storageNodePath(order, node), startedInstance);
  const { hostaddr, agentPort } = place;
  return { instanceId: order.instanceOf(order.clusterOf(context), node), hostaddr, port, agentPort };
}

/** The new shard with the actual ports of its nodes. */
export async function freshShard(context: Context, order: ShardOrder): Promise<FreshShard> {
  const [primary, ...replicas] = order.nodes.map(({ hostaddr }, index): ShardMember => {
    const { port } = context.outputOf(storageNodePath(order, index + 1), startedInstance);
    return { hostaddr, port, groupReplicationPort: port + groupPortOffset };
  });
  if (primary === undefined) throw new RangeError(`${order.name} has no nodes`);
  const { services, signal } = context;
  const cluster = order.clusterOf(context);
  const { replication } = await readClusterAccounts(services, cluster, signal);
  const access = await services.catalog.nodeAccess(cluster, signal);
  return { name: order.name, members: [primary, ...replicas], access, replication };
}
