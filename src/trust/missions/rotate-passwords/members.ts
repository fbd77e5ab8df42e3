import { clusterId } from '../../../core/ids.ts';
import type { ComputeNode, StorageNode } from '../../../core/model.ts';
import type { Context } from '../../../missions/clusters/orders.ts';
import type { RotatePasswordsPrepared } from './parameters.ts';

/** All nodes that the cluster has now. */
export async function membersOf(
  { services, signal }: Context,
  { clusterId: id }: Pick<RotatePasswordsPrepared, 'clusterId'>,
): Promise<{ readonly nodes: readonly StorageNode[]; readonly comps: readonly ComputeNode[] }> {
  const { computeNodes, database, storageNodes } = services.catalog;
  const of = { clusterId: clusterId(id) };
  return database.read(
    async (sql) => ({ nodes: await storageNodes.list(sql, of), comps: await computeNodes.list(sql, of) }),
    signal,
  );
}
