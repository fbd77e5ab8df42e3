import Type from 'typebox';
import { choice, flag, identifier } from '../../../../base/core/parameters/fields.ts';
import { reverseWindow } from '../expand-cluster/parameters.ts';

const codes = { invalid: 70_027 };

export const rebalanceParas = Type.Object({
  cluster_id: identifier({ description: 'The cluster.', codes: { invalid: 70_503 } }),
  by: Type.Optional(
    choice(['size', 'accesses'], {
      description: 'What is balanced: the size of the tables, or their accesses. Default: size.',
      codes,
      example: 'size',
    }),
  ),
  empty_shard_id: Type.Optional(
    identifier({
      description: 'Id of a shard. All its tables are moved away, so that delete_shard can delete it.',
      codes,
      example: '3',
    }),
  ),
  reverse_window: reverseWindow,
  dry_run: Type.Optional(
    flag({
      description:
        '1: move nothing, but end with the moves that would be made as the attachment. Default: 0.',
      codes,
      example: '0',
    }),
  ),
});
export type RebalanceParas = Type.Static<typeof rebalanceParas>;
