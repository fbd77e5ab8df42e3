import Type from 'typebox';
import { identifier } from '../../../core/parameters/fields.ts';
import { namedComp } from '../../../missions/clusters/update-compute-nodes.ts';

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
});

export type RotatePasswordsPrepared = Type.Static<typeof rotatePasswordsPrepared>;
