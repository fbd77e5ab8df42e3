import { instanceName } from '../../../base/core/ids.ts';
import type { Sql } from '../../catalog/database/sql.ts';
import type { Violation } from '../../../base/core/errors/kluster-error.ts';
import type { Shard } from '../../../base/core/model.ts';
import { groupName } from '../../../base/engines/mysql/replication/group.ts';
import type { Services } from '../../jobs/services.ts';
import { requireWholeCluster, type ShapeRules } from '../clusters/admit-change.ts';
import type { Context } from '../clusters/orders.ts';
import { placeMoreNodes } from '../placing/place-more-nodes.ts';
import { shardDataMb } from '../nodes/disk-use.ts';
import { shardVersion, shardArchitecture } from '../nodes/node-versions.ts';
import { readShard } from '../nodes/shard-now.ts';
import { nodeSizing } from '../placing/sizing.ts';
import { compsToUpdate } from '../clusters/update-compute-nodes.ts';
import type { WholeCluster } from '../clusters/whole-cluster.ts';
import type { AddNodesParas } from './parameters.ts';
import type { AddNodesPrepared, GrowingShard } from './prepared.ts';
import { parasViolation, parasError } from '../../../base/core/parameters/violation.ts';

/** Limit of group replication (manual, "Group Replication Limitations"). */
export const largestGroup = 9;
const largestShard = 256;

export function addNodesRules(services: Services, paras: AddNodesParas): ShapeRules {
  return {
    clusterId: paras.cluster_id,
    codes: { unknown: 70_154, withoutMemo: 70_113 },
    nodes: (whole) => ({
      storage: {
        addresses: paras.storage_iplists,
        shards: chosenShards(whole, paras).length,
        nodesPerShard: paras.nodes,
        demand: nodeSizing({ ...whole.settings, comps: whole.comps.length }).storage,
      },
    }),
    check: (whole, sql) => violationsOf(services, sql, whole, paras),
  };
}

const chosenShards = ({ shards }: WholeCluster, { shard_id: id }: AddNodesParas): readonly Shard[] =>
  shards.filter((shard) => id === undefined || shard.id === id);

async function violationsOf(
  { catalog }: Services,
  sql: Sql,
  whole: WholeCluster,
  paras: AddNodesParas,
): Promise<readonly Violation[]> {
  const { cluster } = whole;
  const { cluster_id: id, shard_id: shardId, nodes } = paras;
  if (cluster.haMode === 'no_rep') {
    const rule = 'must be a cluster with replication: shards of a no_rep cluster have one node';
    return [parasViolation('cluster_id', id, rule, 70_514)];
  }
  const chosen = chosenShards(whole, paras);
  if (chosen.length === 0) {
    const rule = `must be the id of a shard of cluster ${String(id)}`;
    return [parasViolation('shard_id', shardId, rule, 70_161)];
  }
  const most = cluster.haMode === 'mgr' ? largestGroup : largestShard;
  const existing = await catalog.storageNodes.list(sql, { clusterId: cluster.id });
  return chosen.flatMap((shard): readonly Violation[] => {
    const present = existing.filter((node) => node.shardId === shard.id).length;
    if (present + nodes <= most) return [];
    const rule = `must leave ${shard.name}, which has ${String(present)} nodes, with at most ${String(most)} (${cluster.haMode})`;
    return [parasViolation('nodes', nodes, rule, 70_156)];
  });
}

/**
 * This job may run while a split waits for its cutover. If the split is cancelled, it removes only its own nodes.
 * @throws KlusterError invalid_parameters
 */
async function requireFinishedShards(
  { services, signal }: Context,
  whole: WholeCluster,
  paras: AddNodesParas,
): Promise<void> {
  const { database, shards } = services.catalog;
  const full = await database.read((sql) => shards.listFull(sql, whole.cluster.id), signal);
  const unfinished = chosenShards(whole, paras).find((shard) => full.every(({ id }) => id !== shard.id));
  if (unfinished === undefined) return;
  const rule = `must name another shard than ${unfinished.name}, which can get nodes only after its split has ended`;
  throw parasError('shard_id', paras.shard_id, rule, 70_161);
}

/** Chooses the machine of each new node. */
export async function prepareAddNodes(context: Context, paras: AddNodesParas): Promise<AddNodesPrepared> {
  const { services, signal } = context;
  const { catalog } = services;
  const whole = await requireWholeCluster(services, addNodesRules(services, paras), signal);
  await requireFinishedShards(context, whole, paras);
  const { cluster, settings, comps, shards } = whole;
  const sizing = nodeSizing({ ...settings, comps: comps.length });
  const existing = await catalog.readStorageNodes({ clusterId: cluster.id }, signal);
  const chosen = chosenShards(whole, paras);
  const placed = await placeMoreNodes(context, {
    shards: await Promise.all(
      chosen.map(async ({ id, name }) => ({
        name,
        hosts: existing.filter(({ shardId }) => shardId === id).map(({ hostaddr }) => hostaddr),
        version: await shardVersion(context, id),
        architecture: await shardArchitecture(context, id),
        demand: nodeSizing({ ...settings, comps: comps.length, dataMb: await shardDataMb(context, id) })
          .storage,
      })),
    ),
    nodes: paras.nodes,
    addresses: paras.storage_iplists,
  });
  const growing: GrowingShard[] = [];
  for (const [index, shard] of chosen.entries()) {
    growing.push({
      shardId: shard.id,
      name: shard.name,
      groupName: cluster.haMode === 'mgr' ? await groupNameOf(context, shard) : '',
      // Short, because the length of socket paths is limited. Contains the job's id, because an unreachable
      // machine may still have a node of an earlier job.
      instancePrefix: instanceName(cluster.id, `${shard.name.replace('_', '')}-j${String(context.jobId)}`),
      nodes: [...(placed[index] ?? [])],
    });
  }
  return {
    clusterId: cluster.id,
    clusterName: cluster.name,
    haMode: cluster.haMode,
    settings,
    everyShard: paras.shard_id === undefined,
    shardCount: shards.length,
    shards: growing,
    comps: compsToUpdate(comps),
    promised: growing.flatMap(({ instancePrefix, nodes }) =>
      nodes.map(({ hostaddr }, index) => ({
        instanceId: `${instancePrefix}-n${String(index + 1)}`,
        hostaddr,
        machineType: 'storage' as const,
        memoryMb: sizing.storage.memoryMb,
        isPrimary: false,
      })),
    ),
  };
}

async function groupNameOf({ services, signal }: Context, shard: Shard): Promise<string> {
  const now = await readShard(services, shard.id, signal);
  return now.access.mysql(now.primary, signal, groupName);
}
