import Type from 'typebox';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { clusterId, shardId, type ShardId } from '../../../base/core/ids.ts';
import { colonAddress, isInUse, type ComputeNode } from '../../../base/core/model.ts';
import type { PlanNode, Step } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import type { Context } from '../clusters/orders.ts';
import { manualSwitchPrepared, type ManualSwitchPrepared } from '../manual-switch/parameters.ts';
import { handOverSteps } from '../manual-switch/plan.ts';
import { chooseTarget } from '../manual-switch/request.ts';
import { restartRetry } from '../nodes/instances.ts';
import { readShard, type ShardNow } from '../nodes/shard-now.ts';
import { restartComputeNode } from './compute-node.ts';
import { restartedNode, restartedNodeOf, type Restart, type RestartedNode } from './restart.ts';
import { catchUpMs, faultAmong, hasNoSpare, restartStorageNode } from './storage-node.ts';

/** The order in which the nodes of a shard restart. */
export const shardRestart = Type.Object({
  shardId: Type.Integer(),
  name: Type.String(),
  /** The primary is the last one. */
  nodes: Type.Array(restartedNode),
  /** The switchover before the last node restarts; null without replicas. */
  handOver: Type.Union([manualSwitchPrepared, Type.Null()]),
});

export type ShardRestart = Type.Static<typeof shardRestart>;

/**
 * Reads a shard all of whose nodes must work.
 * @throws KlusterError restart_refused
 */
export async function requireWorkingShard({ services, signal }: Context, id: ShardId): Promise<ShardNow> {
  const now = await readShard(services, id, signal);
  const fault = await faultAmong(now, now.nodes, signal);
  if (fault !== null) throw new KlusterError('restart_refused', `${fault}: all nodes must work for this job`);
  return now;
}

/**
 * For `prepare`. A note says if commits will wait; previews show it.
 * @throws KlusterError restart_refused, switchover_refused
 */
export async function prepareShardRestart(context: Context, id: ShardId): Promise<ShardRestart> {
  const { services, signal } = context;
  const now = await requireWorkingShard(context, id);
  const { primary, shard } = now;
  const replicas = now.nodes.filter((node) => node.id !== primary.id);
  if (hasNoSpare(now)) await context.note(pauseOf(now));
  return {
    shardId: id,
    name: shard.name,
    nodes: [...replicas, primary].map((node) => restartedNodeOf(node)),
    handOver:
      replicas.length === 0
        ? null
        : await chooseTarget(services, { ...now, master: primary, assigned: null }, signal),
  };
}

const pauseOf = ({ shard, nodes }: ShardNow): string =>
  nodes.length === 1
    ? `${shard.name} has one node: it cannot be read or written while this node restarts`
    : `commits on ${shard.name} wait while each of its nodes restarts, because they need all replicas ` +
      `(fullsync_level ${String(shard.fullsyncLevel)}). With one more node (add_nodes) they would go on`;

/** @throws KlusterError restart_refused */
export function requireInUse(comp: ComputeNode): void {
  if (isInUse(comp)) return;
  const fault = `${comp.name} at ${colonAddress(comp)} is ${comp.status}`;
  throw new KlusterError('restart_refused', `${fault}: all nodes must work for this job`);
}

/**
 * For `prepare`. A note says what clients will notice.
 * @throws KlusterError restart_refused
 */
export async function prepareComputeRestart(
  context: Context,
  comps: readonly ComputeNode[],
): Promise<RestartedNode[]> {
  for (const comp of comps) requireInUse(comp);
  const which =
    comps.length === 1 ? 'the only compute node restarts' : 'the compute nodes restart one by one';
  await context.note(`${which}. Clients of poolers wait meanwhile; other clients must connect again`);
  return comps.map((comp) => restartedNodeOf(comp));
}

/**
 * The steps for all nodes of a shard in their order, with the switchover before the last one.
 * @param afterHandOver for example the point of no return
 */
export function nodeByNode<Node>(
  { nodes, handOver }: { readonly nodes: readonly Node[]; readonly handOver: ManualSwitchPrepared | null },
  stepsOf: (node: Node) => readonly PlanNode<Services>[],
  afterHandOver: readonly PlanNode<Services>[] = [],
): readonly PlanNode<Services>[] {
  const switchover = handOver === null ? [] : [...handOverSteps(handOver), ...afterHandOver];
  return nodes.flatMap((node, index) => [
    ...(index === nodes.length - 1 ? switchover : []),
    ...stepsOf(node),
  ]);
}

/** A node with its place in the installation. `shardId` is null for a compute node. */
export interface RestartTarget extends RestartedNode {
  readonly clusterId: number;
  readonly shardId: number | null;
}

/** Restarts a node, and returns when it works as before. Can be repeated. */
export function restartNode(context: Context, target: RestartTarget, restart: Restart): Promise<void> {
  return target.shardId === null
    ? restartComputeNode(context, clusterId(target.clusterId), target, restart)
    : restartStorageNode(context, shardId(target.shardId), target, restart);
}

/** In ms, for a step that calls `restartNode`: the restart itself, and the time to catch up. */
export const restartDeadlineMs = 900_000 + catchUpMs;

interface RestartStep {
  readonly title?: string;
  readonly run: Restart;
  /** It runs also if `run` has changed nothing, so it should have `isDone`. */
  readonly undo?: Restart;
}

export function restartStep(target: RestartTarget, { title, run, undo }: RestartStep): Step<Services> {
  return {
    kind: 'step',
    key: `restart_${String(target.nodeId)}`,
    title: title ?? `restart ${colonAddress(target)}`,
    weight: 3,
    deadlineMs: restartDeadlineMs,
    retry: restartRetry,
    async run(context) {
      await restartNode(context, target, run);
      return null;
    },
    ...(undo !== undefined && { undo: (context: Context) => restartNode(context, target, undo) }),
  };
}
