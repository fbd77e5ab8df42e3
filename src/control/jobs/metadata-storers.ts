import type { OperationHost } from '../../base/client/agent-operation.ts';
import { metadataShardId, type InstanceId } from '../../base/core/ids.ts';
import { isInUse, type StorageNode } from '../../base/core/model.ts';
import { isAway, type Services } from './services.ts';

/** A metadata server with the agent or manager that copies it and stores its logs. */
export interface MetadataStorer {
  readonly host: OperationHost;
  readonly instanceId: InstanceId;
}

/**
 * Replicas first, because they have all acknowledged transactions; those of lost machines last. While the manager runs the only server,
 * the manager itself does this work.
 */
export async function metadataStorers(
  { catalog, agents, metadata, liveness }: Pick<Services, 'catalog' | 'agents' | 'metadata' | 'liveness'>,
  signal: AbortSignal,
): Promise<readonly [MetadataStorer, ...MetadataStorer[]]> {
  const record = await catalog.shardRecords.find(metadataShardId, signal);
  const rank = (node: StorageNode): number =>
    isAway(liveness, node) ? 2 : Number(node.memberState !== 'replica');
  const nodes = (record?.nodes ?? []).filter(isInUse).toSorted((left, right) => rank(left) - rank(right));
  const [first, ...others] = nodes.map((node) => ({ host: agents.of(node), instanceId: node.instanceId }));
  return first === undefined
    ? [{ host: metadata.operations, instanceId: metadata.instanceId }]
    : [first, ...others];
}
