import Type from 'typebox';
import { addressList, flag, integer } from '../../../../base/core/parameters/fields.ts';
import { addNodesParas } from '../../../../control/missions/add-nodes/parameters.ts';
import { hostaddr } from '../../../../control/missions/machine/parameters.ts';
import { absenceRecord } from '../../catalog/absences.ts';
import { machineServer } from '../steps.ts';

const codes = { invalid: 70_005 };

export const defaultAtOnce = 2;

export const replaceParas = Type.Object({
  hostaddr: hostaddr({ invalid: 70_052 }),
  to: Type.Optional(
    addressList({ description: 'Machines for the new servers. Default: all running machines.', codes }),
  ),
  at_once: Type.Optional(
    integer({
      description: `How many servers are rebuilt at the same time. Default: ${String(defaultAtOnce)}.`,
      minimum: 1,
      maximum: 64,
      codes,
      example: '2',
    }),
  ),
  pv_limit: addNodesParas.properties.pv_limit,
  partial: Type.Optional(
    flag({
      description:
        '1: if not everything can be rebuilt, rebuild the rest. The machine then stays registered. Default: 0.',
      codes,
      example: '0',
    }),
  ),
  while_dead: Type.Optional(
    flag({
      description:
        '1: like partial, but stop when the machine answers again, and keep it registered. The manager heals in this way. Default: 0.',
      codes,
      example: '0',
    }),
  ),
});

export type ReplaceParas = Type.Static<typeof replaceParas>;

/** A server that gets a successor. Proxies and poolers come and go with their compute nodes. */
const replacedServer = Type.Object({
  ...machineServer.properties,
  /** `shard`: the only node of a shard without replication. Its tables move to a new shard. */
  kind: Type.Enum(['storage', 'shard', 'compute']),
  name: Type.String(),
  clusterId: Type.Integer(),
  /** Of its shard, or of the compute node. */
  id: Type.Integer(),
  /** The machine of the successor. */
  target: Type.String(),
  /** An earlier job has made it, but has not deleted this server. */
  hasSuccessor: Type.Boolean(),
});

export type ReplacedServer = Type.Static<typeof replacedServer>;

/** Addresses of APIs. `successor` waits to be added. */
const replacedManager = Type.Object({
  peer: Type.String(),
  successor: Type.Union([Type.String(), Type.Null()]),
});

export type ReplacedManager = Type.Static<typeof replacedManager>;

export const replacePrepared = Type.Object({
  former: Type.Union([absenceRecord, Type.Null()]),
  /** Those with the least redundancy first. */
  servers: Type.Array(replacedServer),
  manager: Type.Union([replacedManager, Type.Null()]),
  /** What cannot be replaced, and why. */
  missing: Type.Array(Type.String()),
});

export type ReplacePrepared = Type.Static<typeof replacePrepared>;
