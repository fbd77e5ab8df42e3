import Type from 'typebox';
import { clusterId } from '../../../../base/core/ids.ts';
import type { ComputeNode, StorageNode } from '../../../../base/core/model.ts';
import { identifier } from '../../../../base/core/parameters/fields.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { namedComp } from '../../../../control/missions/clusters/update-compute-nodes.ts';

export const unknownCluster = 70_503;

export const rotatePasswordsParas = Type.Object({
  cluster_id: identifier({
    description: 'Id of the cluster. All its nodes must work.',
    codes: { missing: unknownCluster, invalid: unknownCluster },
  }),
});

export type RotatePasswordsParas = Type.Static<typeof rotatePasswordsParas>;

export const rotatePasswordsPrepared = Type.Object({
  clusterId: Type.Integer(),
  clusterName: Type.String(),
  shards: Type.Array(Type.Object({ id: Type.Integer(), name: Type.String() })),
  comps: Type.Array(namedComp),
  isPaired: Type.Optional(Type.Boolean()),
});

export type RotatePasswordsPrepared = Type.Static<typeof rotatePasswordsPrepared>;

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
