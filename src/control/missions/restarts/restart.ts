import Type from 'typebox';
import { instanceId } from '../../../base/core/ids.ts';
import { sleep } from '../../../base/core/timing.ts';
import type { Context } from '../clusters/orders.ts';
import { instancePlace, instancePlaceOf, type InstancePlace } from '../nodes/removal.ts';

/** A storage node or compute node, as stored in a job's decisions. */
export const restartedNode = Type.Object({ ...instancePlace.properties, nodeId: Type.Integer() });

export type RestartedNode = Type.Static<typeof restartedNode>;

export const restartedNodeOf = (node: InstancePlace & { readonly id: number }): RestartedNode => ({
  ...instancePlaceOf(node),
  nodeId: node.id,
});

/** Why a job restarts a node, and what it does meanwhile. All functions may be called again after a crash. */
export interface Restart {
  /** Unique among the restarts of one node in one job, such as `change` and `undo`. */
  readonly reason: string;
  /** Asked only while the node runs. True: it runs as the job wants it, and is not restarted (again). */
  readonly isDone?: (context: Context) => Promise<boolean>;
  /** If it fails, the node stays stopped until the step is repeated or undone. */
  readonly whileStopped?: (context: Context) => Promise<void>;
  /** For a storage node that is the primary when its turn comes, and has replicas. Default: `hand over`. */
  readonly asPrimary?: 'hand over' | 'refuse';
}

/** In ms; an agent that has just found a running server calls it `starting` until it has asked it. */
const adoptionMs = 5000;
const pollMs = 100;

export async function isRunning({ services, signal }: Context, node: RestartedNode): Promise<boolean> {
  const deadline = performance.now() + adoptionMs;
  for (;;) {
    const { state } = await services.agents.of(node).instance(instanceId(node.instanceId), { signal });
    if (state !== 'starting' || performance.now() >= deadline) return state === 'running';
    await sleep(pollMs, signal);
  }
}

/** Returns when the server accepts sessions. */
export async function stopAndStart(context: Context, node: RestartedNode, restart: Restart): Promise<void> {
  const { services, signal, jobId } = context;
  const agent = services.agents.of(node);
  const id = instanceId(node.instanceId);
  if (restart.whileStopped === undefined) {
    await agent.restart(id, `job${String(jobId)}-${restart.reason}`, { signal });
    return;
  }
  await agent.stop(id, 'fast', { signal });
  context.faultPoint('stopped');
  await restart.whileStopped(context);
  await agent.start(id, { signal });
}

/** In ms; for what must follow a restart although the step was cancelled. */
export const cleanUpMs = 15_000;
