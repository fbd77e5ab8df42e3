import Type from 'typebox';
import {
  flag,
  hostAddress,
  identifierOrMetadata,
  integer,
  port,
  text,
} from '../../../base/core/parameters/fields.ts';

const rebuiltNode = Type.Object({
  hostaddr: hostAddress({
    form: 'server',
    description: 'Address of the node.',
    codes: { invalid: 70_037 },
    example: '192.168.0.125',
  }),
  port: port({ description: 'Port of the node.', codes: { invalid: 70_038 }, example: '57001' }),
  need_backup: Type.Optional(
    flag({
      description:
        '1: store the old data in a backup storage before they are deleted. Not for the metadata cluster. Default: 0.',
      codes: { invalid: 70_039 },
      example: '0',
    }),
  ),
  hdfs_host: Type.Optional(
    text({
      description:
        'The backup storage for the old data: its name, or its address as ip:port. Default: the first registered one.',
      maxLength: 255,
      codes: { invalid: 70_039 },
      example: 'hdfs',
    }),
  ),
  pv_limit: Type.Optional(
    integer({
      description: 'Maximum speed of the copy, MiB per second. Default: 0, no limit.',
      unit: 'MiB/s',
      minimum: 0,
      maximum: 1_048_576,
      codes: { invalid: 70_005 },
      example: '10',
    }),
  ),
});

/** `paras` of rebuild_node. */
export const rebuildNodeParas = Type.Object({
  cluster_id: identifierOrMetadata({
    description: 'Id of the cluster. -1: the metadata cluster.',
    codes: { invalid: 70_025 },
  }),
  shard_id: Type.Optional(
    identifierOrMetadata({
      description: 'Id of the shard. Required except for the metadata cluster.',
      codes: { invalid: 70_024 },
    }),
  ),
  rb_nodes: Type.Array(rebuiltNode, {
    description: 'The replicas.',
    maxItems: 256,
    'x-kluster': { codes: { invalid: 70_036 }, secret: false },
  }),
  allow_pull_from_master: Type.Optional(
    flag({
      description: '1: copy the primary if no replica is suitable. Default: 0.',
      codes: { invalid: 70_005 },
      example: '1',
    }),
  ),
  allow_replica_delay: Type.Optional(
    integer({
      description: 'Maximum delay of the replica that is copied, in seconds. Default: 30.',
      unit: 'seconds',
      minimum: 0,
      maximum: 86_400,
      codes: { invalid: 70_005 },
      example: '15',
    }),
  ),
  discard_unsaved: Type.Optional(
    flag({
      description:
        '1: continue if transactions that only this replica has cannot be saved; they are lost. Default: 0.',
      codes: { invalid: 70_005 },
      example: '0',
    }),
  ),
});

export type RebuildNodeParas = Type.Static<typeof rebuildNodeParas>;

export const rebuildNodeExample = {
  shard_id: '1',
  cluster_id: '1',
  rb_nodes: [
    { hostaddr: '192.168.0.125', port: '57001', need_backup: '0', hdfs_host: 'hdfs', pv_limit: '10' },
  ],
  allow_pull_from_master: '1',
  allow_replica_delay: '15',
};

export const defaultReplicaDelay = 30;
