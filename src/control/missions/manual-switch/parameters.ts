import Type from 'typebox';
import { identifierOrMetadata, text } from '../../../base/core/parameters/fields.ts';

const nodeAddress = {
  maxLength: 270,
  pattern: '^[A-Za-z0-9]([A-Za-z0-9.:-]*[A-Za-z0-9])?_[0-9]{1,5}$',
  patternRule: 'must be the address and the port of a node, as in 192.168.0.2:57001',
  form: 'ip_port',
} as const;

export const manualSwitchParas = Type.Object({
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
  master_hostaddr: text({
    ...nodeAddress,
    description:
      'The present primary, as ip:port or ip_port. So a request that is sent twice moves the primary only once.',
    codes: { invalid: 70_026 },
    example: '192.168.0.2_57001',
  }),
  assign_hostaddr: Type.Optional(
    text({
      ...nodeAddress,
      description: 'The new primary, as ip:port or ip_port. Default: the least delayed replica.',
      codes: { invalid: 70_032 },
      example: '192.168.0.3_57001',
    }),
  ),
});

export type ManualSwitchParas = Type.Static<typeof manualSwitchParas>;

const node = Type.Object({ id: Type.Integer(), hostaddr: Type.String(), port: Type.Integer() });

/** The decisions of the job, made under its locks. */
export const manualSwitchPrepared = Type.Object({
  shardId: Type.Integer(),
  shardName: Type.String(),
  old: node,
  target: node,
  /** For an update: the primary of a group leaves it, because the other members are newer. */
  isLeaving: Type.Optional(Type.Boolean()),
});

export type ManualSwitchPrepared = Type.Static<typeof manualSwitchPrepared>;
