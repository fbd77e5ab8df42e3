import Type from 'typebox';
import type { Catalog } from '../../catalog/catalog.ts';
import type { Sql } from '../../catalog/database/sql.ts';
import { clusterScope } from '../../catalog/trust/credentials.ts';
import type { HaMode, MachineType, Shard } from '../../../base/core/model.ts';
import { proxyKinds } from '../../../base/engines/proxy-kinds.ts';
import { wantedProxies } from '../clusters/proxy-settings.ts';
import type { WholeCluster } from '../clusters/whole-cluster.ts';
import { defaultComputerUser } from '../create-cluster/context.ts';
import { createClusterParas } from '../create-cluster/parameters.ts';
import { resizeClusterParas } from '../resize-cluster/parameters.ts';
import type { PassingServers } from './passing-servers.ts';

const [create, resize] = [createClusterParas.properties, resizeClusterParas.properties];

/** What a cluster has only once. The names are those of create_cluster. */
export const shapeSettings = Type.Object({
  ha_mode: Type.Optional(create.ha_mode),
  comps: Type.Optional(create.comps),
  mysql_version: create.mysql_version,
  fullsync_level: create.fullsync_level,
  dbcfg: create.dbcfg,
  innodb_size: create.innodb_size,
  shared_buffers: create.shared_buffers,
  max_connections: create.max_connections,
  cpu_cores: resize.cpu_cores,
  cpu_limit_mode: resize.cpu_limit_mode,
  /** Only if compute nodes have another limit than storage nodes. */
  comp_cpu_cores: resize.cpu_cores,
  comp_cpu_limit_mode: resize.cpu_limit_mode,
  data_storage_MB: create.data_storage_MB,
  log_storage_MB: create.log_storage_MB,
  max_storage_size: create.max_storage_size,
  computer_user: create.computer_user,
  ...Object.fromEntries(
    Object.entries(create).filter(([name]) => proxyKinds.some((kind) => kind.parameter === name)),
  ),
  storage_iplists: create.storage_iplists,
  computer_iplists: create.computer_iplists,
});
export type ShapeSettings = Type.Static<typeof shapeSettings>;

export const settingOf = (settings: ShapeSettings, name: string): unknown =>
  new Map<string, unknown>(Object.entries(settings)).get(name);

export type Variables = ReadonlyMap<string, string>;

export interface ShardShape {
  readonly nodes: number;
  readonly conf_degrade_state: 'ON' | 'OFF';
  readonly conf_degrade_time: number;
}

/** A cluster without its data, its variables and its machines. */
export interface Shape {
  readonly settings: ShapeSettings & { readonly ha_mode: HaMode; readonly comps: number };
  readonly shards: readonly ShardShape[];
}

/** What is left out stays as it is. */
export interface WantedShape {
  readonly settings: ShapeSettings;
  readonly shards: readonly (Partial<ShardShape> & { readonly variables: Variables })[];
  /** Of the compute nodes. */
  readonly variables: Variables;
}

/** The nodes that a variable is set on: those of a shard, by its place in the cluster from 0, or all of a kind. */
export interface Reach {
  readonly type: MachineType;
  readonly shard?: number;
}

/** Describes these shards, and returns them too. Passing nodes are not counted. */
export async function readShape(
  catalog: Catalog,
  sql: Sql,
  { cluster, settings, comps }: WholeCluster,
  { shards, passing: { isPassing } }: { readonly shards: readonly Shard[]; readonly passing: PassingServers },
): Promise<{ readonly shape: Shape; readonly shards: readonly Shard[] }> {
  const nodes = await catalog.storageNodes.list(sql, { clusterId: cluster.id });
  const application = await catalog.credentials.find(sql, clusterScope(cluster.id), 'application');
  const { extra_clients: _, ...kept } = settings;
  const proxies = proxyKinds.map((kind) => [kind.parameter, wantedProxies(settings).includes(kind)] as const);
  return {
    shards,
    shape: {
      settings: {
        ...kept,
        ...Object.fromEntries(proxies),
        ha_mode: cluster.haMode,
        comps: comps.filter((comp) => !isPassing(comp)).length,
        computer_user: application?.user ?? defaultComputerUser,
      },
      shards: shards.map(({ id, degrade }) => ({
        nodes: nodes.filter((node) => node.shardId === id && !isPassing(node)).length,
        conf_degrade_state: degrade.enabled && cluster.haMode === 'rbr' ? 'ON' : 'OFF',
        conf_degrade_time: degrade.afterSeconds,
      })),
    },
  };
}
