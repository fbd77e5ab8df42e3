import type { InstanceSize } from '../../../base/core/agent-protocol.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { InstanceId } from '../../../base/core/ids.ts';
import {
  type AgentPlace,
  type ComputeNode,
  type CpuLimit,
  type Shard,
  type StorageNode,
} from '../../../base/core/model.ts';
import { readBufferPool, type BufferPool } from '../../../base/engines/mysql/variables/buffer-pool.ts';
import { readMysqlSizes } from '../../../base/engines/mysql/variables/sizes.ts';
import { clientSessions, readPostgresSizes } from '../../../base/engines/postgres/sizes.ts';
import type { Context } from '../clusters/orders.ts';
import { requireInUse, requireWorkingShard } from '../restarts/steps.ts';
import type { Server } from './decide.ts';

/** How the nodes of a cluster run now. */

interface AtAgent {
  readonly size: InstanceSize;
  readonly cpuLimit: CpuLimit | null;
  /** On the fullest disk of the instance; null if it is unknown. */
  readonly freeDiskMb: number | null;
}

export interface SeenStorageNode extends Server, AtAgent {
  readonly node: StorageNode;
  readonly pool: BufferPool;
}

export interface SeenShard {
  readonly shard: Shard;
  /** The primary is the last one. */
  readonly nodes: readonly SeenStorageNode[];
}

export interface SeenComputeNode extends Server, AtAgent {
  readonly node: ComputeNode;
  readonly sessions: number;
}

/** @throws KlusterError resize_refused */
export async function askAgent(
  { services, signal }: Context,
  node: AgentPlace & { readonly instanceId: InstanceId },
): Promise<AtAgent> {
  const { size, cpuLimit, disk } = await services.agents.of(node).instance(node.instanceId, { signal });
  if (size !== undefined) return { size, cpuLimit, freeDiskMb: disk?.availableMb ?? null };
  throw new KlusterError(
    'resize_refused',
    `the agent of ${node.hostaddr} is of an earlier version, which cannot resize nodes: update Kluster there`,
  );
}

/** @throws KlusterError restart_refused unless all its nodes work */
export async function surveyShard(context: Context, shard: Shard): Promise<SeenShard> {
  const { nodes, primary, access } = await requireWorkingShard(context, shard.id);
  const ordered = [...nodes.filter(({ id }) => id !== primary.id), primary];
  const seen = ordered.map(async (node) => ({
    node,
    ...(await askAgent(context, node)),
    ...(await access.mysql(node, context.signal, async (session) => ({
      ...(await readMysqlSizes(session)),
      pool: await readBufferPool(session),
    }))),
  }));
  return { shard, nodes: await Promise.all(seen) };
}

/** @throws KlusterError restart_refused unless it works */
export async function surveyComputeNode(context: Context, node: ComputeNode): Promise<SeenComputeNode> {
  const { services, signal } = context;
  requireInUse(node);
  const access = await services.catalog.nodeAccess(node.clusterId, signal);
  return {
    node,
    ...(await askAgent(context, node)),
    ...(await access.postgres(node, signal, async (session) => ({
      ...(await readPostgresSizes(session)),
      sessions: await clientSessions(session),
    }))),
  };
}
