import { instanceName, type ShardId } from '../../../base/core/ids.ts';
import { randomUUID } from 'node:crypto';
import type { Violation } from '../../../base/core/errors/kluster-error.ts';
import { requireWholeCluster, type ShapeRules } from '../clusters/admit-change.ts';
import { isPaired } from '../clusters/await-standby.ts';
import { comfortableNodes, nodesForMode } from '../placing/nodes-for-mode.ts';
import type { Context } from '../clusters/orders.ts';
import { versionOfShards, shardArchitecture } from '../nodes/node-versions.ts';
import { placeNodes, type NodesToPlace } from '../placing/place-nodes.ts';
import { nodeSizing } from '../placing/sizing.ts';
import { compsToUpdate } from '../clusters/update-compute-nodes.ts';
import type { WholeCluster } from '../clusters/whole-cluster.ts';
import { wantedMysqlProxy } from '../clusters/proxy-settings.ts';
import type { AddShardsParas } from './parameters.ts';
import type { AddShardsPrepared } from './prepared.ts';
import { parasViolation } from '../../../base/core/parameters/violation.ts';

export type NewShards = AddShardsParas & {
  /** The size of the data that each new node gets at once, in MiB; default 0. */
  readonly dataMb?: number;
  /** The shard from which these data are cloned. */
  readonly copyOf?: ShardId;
};

export function addShardsRules(paras: NewShards): ShapeRules {
  return {
    clusterId: paras.cluster_id,
    codes: { unknown: 70_119, withoutMemo: 70_113 },
    nodes: (whole) => nodesToPlace(whole, paras),
    check: (whole) =>
      [
        nodesForMode(whole.cluster.haMode, paras.nodes, { code: 70_123, fewest: fewestNodes }),
        nodesForLevel(whole, paras),
        withoutProxies(whole),
      ].filter((violation) => violation !== undefined),
  };
}

/** Minimum for any shard. A higher `fullsync_level` needs more nodes, as for delete_node. */
const fewestNodes = 2;

function nodesToPlace(
  { settings, comps }: WholeCluster,
  paras: NewShards,
  version?: string,
  architecture?: string,
): NodesToPlace {
  const { memoryMb, diskMb } = nodeSizing({
    ...settings,
    comps: comps.length,
    dataMb: paras.dataMb ?? 0,
  }).storage;
  return {
    storage: {
      addresses: paras.storage_iplists,
      shards: paras.shards,
      nodesPerShard: paras.nodes,
      demand: { memoryMb, diskMb },
      mysql: { like: version },
      architecture,
    },
    lackingCode: 70_128,
  };
}

function nodesForLevel({ settings }: WholeCluster, { nodes }: AddShardsParas): Violation | undefined {
  const level = settings.fullsync_level ?? 0;
  if (nodes > level) return undefined;
  const rule = `must be at least ${String(level + 1)}: a commit of this cluster waits for ${String(level)} replicas`;
  return parasViolation('nodes', nodes, rule, 70_176);
}

function withoutProxies({ settings, cluster }: WholeCluster): Violation | undefined {
  const proxy = wantedMysqlProxy(settings);
  if (proxy === undefined) return undefined;
  const rule = `must be a cluster without ${proxy.parameter}, because its proxies lead to a single shard`;
  return parasViolation('cluster_id', cluster.id, rule, 70_120);
}

/** Chooses the names of the new shards and the machine of each node. */
export async function prepareAddShards(context: Context, paras: NewShards): Promise<AddShardsPrepared> {
  const { services, jobId } = context;
  const whole = await requireWholeCluster(services, addShardsRules(paras), context.signal);
  const { cluster, settings, shards, comps } = whole;
  const sizing = nodeSizing({ ...settings, comps: comps.length });
  const version = await versionOfShards(
    context,
    paras.copyOf === undefined ? shards.map(({ id }) => id) : [paras.copyOf],
  );
  const architecture =
    paras.copyOf === undefined ? undefined : await shardArchitecture(context, paras.copyOf);
  const placed = await placeNodes(context, nodesToPlace(whole, paras, version, architecture));
  if (cluster.haMode !== 'no_rep' && paras.nodes < comfortableNodes) {
    await context.note(
      `each new shard has ${String(paras.nodes)} nodes: while one of them is down, writes wait. To avoid this, add a node with add_nodes`,
    );
  }
  const { catalog } = services;
  const highest = await catalog.database.read(
    (sql) => catalog.shards.highestNumber(sql, cluster.id),
    context.signal,
  );
  const fresh = placed.shards.map((nodes, index) => {
    const number = String(highest + index + 1);
    // Contains the job's id: there may have been a shard with this number, and an unreachable machine may
    // still have a node of it.
    const instancePrefix = instanceName(cluster.id, `shard${number}-job${String(jobId)}`);
    return { name: `shard_${number}`, groupName: randomUUID(), instancePrefix, nodes: [...nodes] };
  });
  return {
    clusterId: cluster.id,
    clusterName: cluster.name,
    nickName: cluster.nickName,
    haMode: cluster.haMode,
    settings,
    shardsBefore: shards.length,
    shards: fresh,
    comps: compsToUpdate(comps),
    hasStandby: await isPaired(context, cluster.id),
    promised: fresh.flatMap(({ instancePrefix, nodes }) =>
      nodes.map(({ hostaddr }, index) => ({
        instanceId: `${instancePrefix}-node${String(index + 1)}`,
        hostaddr,
        machineType: 'storage' as const,
        memoryMb: sizing.storage.memoryMb,
        isPrimary: index === 0,
      })),
    ),
  };
}
