import Type from 'typebox';
import { addressList, choice, count, identifier } from '../../../../base/core/parameters/fields.ts';
import { tableList } from '../../../../control/queries/tables/table-list.ts';
import { expandParas, reverseWindow } from '../expand-cluster/parameters.ts';

const codes = { invalid: 70_027 };

export const splitParas = Type.Object({
  cluster_id: identifier({ description: 'The cluster.', codes: { invalid: 70_503 } }),
  shard_id: identifier({ description: 'Id of the shard that is too large.', codes }),
  table_list: tableList(
    'The tables that the new shard gets. A partitioned table includes all its partitions on the shard. Default: about half of the shard, see `by`.',
  ),
  with_linked: expandParas.properties.with_linked,
  by: Type.Optional(
    choice(['size', 'accesses'], {
      description:
        'What both shards get half of without table_list: the size of the tables, or their accesses. Default: size.',
      codes,
      example: 'size',
    }),
  ),
  nodes: Type.Optional(
    count({
      description: 'Storage nodes of the new shard. Default: as many as the old shard has.',
      codes: { invalid: 70_122, range: 70_123 },
      example: '3',
    }),
  ),
  storage_iplists: Type.Optional(
    addressList({
      description:
        'Machines for the storage nodes. Each needs free space for the whole shard. Default: all running storage machines.',
      codes: { invalid: 70_184 },
    }),
  ),
  reverse_window: reverseWindow,
  cutover: expandParas.properties.cutover,
  pv_limit: expandParas.properties.pv_limit,
});
export type SplitParas = Type.Static<typeof splitParas>;
