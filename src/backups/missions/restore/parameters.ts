import Type from 'typebox';
import { identifier, moment } from '../../../core/parameters/fields.ts';

const codes = { missing: 70_516, invalid: 70_516 };

export const clusterRestoreParas = Type.Object({
  src_cluster_id: identifier({
    description: 'The cluster that was backed up. It may be deleted already.',
    alsoDeleted: true,
    codes,
    example: '1',
  }),
  dst_cluster_id: identifier({
    description:
      'An empty cluster that gets the data. It needs at least as many shards as the other one had.',
    codes,
    example: '2',
  }),
  restore_time: moment({
    description: 'The time to restore, in UTC or as ISO 8601 with an offset. Later commits are left out.',
    codes,
    example: '2026-12-17 12:00:00',
  }),
});

export type ClusterRestoreParas = Type.Static<typeof clusterRestoreParas>;
