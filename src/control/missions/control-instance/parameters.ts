import Type from 'typebox';
import type { HostPort, ProxyNode } from '../../../base/core/model.ts';
import { choice, flag, hostAddress, port } from '../../../base/core/parameters/fields.ts';
import type { Services } from '../../jobs/services.ts';
import { manualSwitchPrepared } from '../manual-switch/parameters.ts';
import { nodeAt, type ClusterNode } from '../../queries/node-at.ts';

const codes = { missing: 70_101, invalid: 70_102 };

export const controlInstanceParas = Type.Object({
  hostaddr: hostAddress({
    names: 'node',
    description: 'Address of the instance.',
    codes,
    example: '192.168.0.2',
  }),
  port: port({ description: 'Port of the instance.', codes, example: '57001' }),
  control: choice(['start', 'stop', 'restart'], {
    description:
      'A stopped node stays stopped until you start it. A primary first hands over to a replica. A compute node first lets its transactions end; its pooler stops and starts with it.',
    codes,
    example: 'restart',
  }),
  keep_quorum: Type.Optional(
    flag({
      description:
        '1: do not stop or restart a storage node without which its shard cannot commit. Default: 0.',
      codes,
      example: '1',
    }),
  ),
  machine_type: Type.Optional(
    choice(['storage', 'computer'], {
      description: 'Type of the node, as a check. Default: any type.',
      codes,
    }),
  ),
});

export type ControlInstanceParas = Type.Static<typeof controlInstanceParas>;

export const controlInstancePrepared = Type.Object({
  instanceId: Type.String(),
  hostaddr: Type.String(),
  port: Type.Integer(),
  agentPort: Type.Integer(),
  /** Null for a compute node or a proxy. */
  shardId: Type.Union([Type.Integer(), Type.Null()]),
  /**
   * Whether the process is killed instead of shut down. During a normal shutdown, an rbr primary no longer
   * waits for acknowledgements: it reports commits as successful that no other node has.
   */
  killed: Type.Boolean(),
  /** The switchover to do first, if the node is a primary that can be replaced. */
  handOver: Type.Union([manualSwitchPrepared, Type.Null()]),
});

export type ControlInstancePrepared = Type.Static<typeof controlInstancePrepared>;

/** What control_instance starts and stops. */
export type ControlledNode = ClusterNode | { readonly kind: 'proxy'; readonly node: ProxyNode };

/** @throws KlusterError instance_address_unknown */
export async function controlledAt(
  services: Services,
  at: HostPort,
  signal?: AbortSignal,
): Promise<ControlledNode> {
  const { database, proxies } = services.catalog;
  const proxy = await database.read((sql) => proxies.findByAddress(sql, at), signal);
  return proxy === undefined ? nodeAt(services, at, signal) : { kind: 'proxy', node: proxy };
}
