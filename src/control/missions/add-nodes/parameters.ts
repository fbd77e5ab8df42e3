import Type from 'typebox';
import { addressList, count, identifierOrMetadata, integer } from '../../../base/core/parameters/fields.ts';

/** `paras` of add_nodes. */
export const addNodesParas = Type.Object({
  cluster_id: identifierOrMetadata({
    description: 'Id of the cluster. -1: the metadata cluster.',
    codes: { invalid: 70_154 },
  }),
  shard_id: Type.Optional(
    identifierOrMetadata({
      description: 'Id of the shard. Default: all shards.',
      codes: { invalid: 70_161 },
    }),
  ),
  nodes: count({
    description: 'Number of new nodes for each shard.',
    codes: { invalid: 70_155, range: 70_156 },
    example: '2',
  }),
  storage_iplists: Type.Optional(
    addressList({
      description: 'Machines for the nodes. Default: all running storage machines.',
      codes: { invalid: 70_183 },
    }),
  ),
  pv_limit: Type.Optional(
    integer({
      description: 'Maximum speed of each copy, MiB per second. Default: 0, no limit.',
      unit: 'MiB/s',
      minimum: 0,
      maximum: 1_048_576,
      codes: { invalid: 70_005 },
      example: '100',
    }),
  ),
});

export type AddNodesParas = Type.Static<typeof addNodesParas>;

export const addNodesExample = {
  cluster_id: '1',
  shard_id: '1',
  nodes: '2',
  storage_iplists: ['192.168.0.2', '192.168.0.3'],
};
