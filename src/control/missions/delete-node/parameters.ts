import Type from 'typebox';
import { hostAddress, identifierOrMetadata, port } from '../../../base/core/parameters/fields.ts';

/** `paras` of delete_node. */
export const deleteNodeParas = Type.Object({
  cluster_id: identifierOrMetadata({
    description: 'Id of the cluster. -1: the metadata cluster.',
    codes: { invalid: 70_168 },
  }),
  shard_id: Type.Optional(
    identifierOrMetadata({
      description: 'Id of the shard. Default: the shard that has a node at this address.',
      codes: { invalid: 70_169 },
    }),
  ),
  hostaddr: hostAddress({
    form: 'server',
    description: 'Address of the node.',
    codes: { invalid: 70_170 },
    example: '127.0.0.1',
  }),
  port: port({ description: 'Port of the node.', codes: { invalid: 70_171 }, example: '57338' }),
});

export type DeleteNodeParas = Type.Static<typeof deleteNodeParas>;

export const deleteNodeExample = { cluster_id: '1', shard_id: '1', hostaddr: '127.0.0.1', port: '57338' };
