import Type from 'typebox';
import { flag, identifier } from '../../../base/core/parameters/fields.ts';

/** `paras` of delete_shard, with the error code that clients know for each rule. */
export const deleteShardParas = Type.Object({
  cluster_id: identifier({
    description: 'Id of the cluster.',
    codes: { invalid: 70_139 },
  }),
  shard_id: identifier({
    description: 'Id of the shard. It must have no tables, and cannot be the only one.',
    codes: { invalid: 70_140 },
    example: '2',
  }),
  drop_old_tables: Type.Optional(
    flag({
      description:
        '1: also delete the old copies of tables that were moved to other shards. move_back is then not possible any more. Default: 0.',
      codes: { invalid: 70_140 },
      example: '0',
    }),
  ),
});

export type DeleteShardParas = Type.Static<typeof deleteShardParas>;
