import Type from 'typebox';
import { cutover } from '../../../../control/missions/clusters/cutover.ts';
import { choice, flag, identifier, integer } from '../../../../base/core/parameters/fields.ts';
import { tableList } from '../../../../control/queries/tables/table-list.ts';

const codes = { invalid: 70_027 };

export const reverseWindow = Type.Optional(
  integer({
    description:
      'Seconds after the move in which move_back can return the tables. Until then the old tables get all changes too. 0: never. Default: 3600.',
    unit: 'seconds',
    codes,
    minimum: 0,
    maximum: 30 * 86_400,
    example: '3600',
  }),
);
export const defaultReverseSeconds = 3600;

export const expandParas = Type.Object({
  cluster_id: identifier({ description: 'The cluster.', codes: { invalid: 70_503 } }),
  src_shard_id: identifier({ description: 'The shard.', codes }),
  dst_shard_id: identifier({ description: 'Id of the shard that gets the tables.', codes, example: '2' }),
  table_list: tableList(
    'The tables. A partitioned table includes all its partitions on the shard. Default: the first table in get_expand_table_list.',
  ),
  with_linked: Type.Optional(
    flag({
      description:
        '1: also move tables that foreign keys connect with these; 0: such tables must be in the list. Default: 0.',
      codes,
      example: '0',
    }),
  ),
  policy: Type.Optional(
    choice(['top_size', 'top_hit'], {
      description: 'How a table is chosen without table_list. Default: top_size.',
      codes,
      example: 'top_size',
    }),
  ),
  drop_old_table: Type.Optional(
    flag({
      description:
        '1: drop the old tables after reverse_window; 0: keep them in the database kluster_moved of the old shard. Default: 0.',
      codes,
      example: '0',
    }),
  ),
  reverse_window: reverseWindow,
  cutover: Type.Optional(cutover),
  pv_limit: Type.Optional(
    integer({
      description: 'Maximum speed of the copy to each node, MiB per second. Default: no limit.',
      unit: 'MiB/s',
      codes,
      minimum: 1,
      maximum: 1_000_000,
      example: '100',
    }),
  ),
});
export type ExpandParas = Type.Static<typeof expandParas>;
