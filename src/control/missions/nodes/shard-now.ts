import type { ShardRecord } from '../../catalog/shard-records.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { ShardId, StorageNodeId } from '../../../base/core/ids.ts';
import { colonAddress, type StorageNode } from '../../../base/core/model.ts';
import type { Services } from '../../jobs/services.ts';

/** A storage node with the address of its agent. */
export type NodePlace = Pick<StorageNode, 'instanceId' | 'hostaddr' | 'port' | 'agentPort'>;

/** The current state of a shard with a primary. A failover may have changed it since the start of the job. */
export interface ShardNow extends ShardRecord {
  readonly primary: StorageNode;
}

/** @throws KlusterError shard_not_found, metadata */
export async function readShard(
  { catalog }: Pick<Services, 'catalog'>,
  id: ShardId,
  signal: AbortSignal,
): Promise<ShardNow> {
  const record = await catalog.shardRecords.find(id, signal);
  const primary = record?.nodes.find((node) => node.memberState === 'source');
  if (record !== undefined && primary !== undefined) return { ...record, primary };
  throw new KlusterError(
    'shard_not_found',
    `while the job was waiting, shard ${String(id)} was deleted or has lost its primary`,
  );
}

/** The error for a node that is not, or no longer, a replica of the shard. */
export function notAReplica(now: ShardNow, at: string): KlusterError {
  return new KlusterError(
    'storage_node_unsuited',
    `${at} is not a replica of ${now.shard.name} of ${now.cluster.name}`,
  );
}

/**
 * The current record of the replica.
 * @throws KlusterError storage_node_unsuited
 */
export function replicaOf(now: ShardNow, id: StorageNodeId): StorageNode {
  const node = now.nodes.find((candidate) => candidate.id === id);
  if (node !== undefined && node.id !== now.primary.id) return node;
  throw notAReplica(now, node === undefined ? `storage node ${String(id)}` : colonAddress(node));
}
