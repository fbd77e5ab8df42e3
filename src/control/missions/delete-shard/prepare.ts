import type { Violation } from '../../../base/core/errors/kluster-error.ts';
import { shardId, type ShardId } from '../../../base/core/ids.ts';
import { requireWholeCluster, type ShapeRules } from '../clusters/admit-change.ts';
import { isPaired } from '../clusters/await-standby.ts';
import type { Context } from '../clusters/orders.ts';
import { instancePlaceOf } from '../nodes/removal.ts';
import { compsToUpdate } from '../clusters/update-compute-nodes.ts';
import type { WholeCluster } from '../clusters/whole-cluster.ts';
import { requireEmpty } from './empty-shard.ts';
import type { DeleteShardParas } from './parameters.ts';
import type { DeleteShardPrepared } from './prepared.ts';
import { parasViolation } from '../../../base/core/parameters/violation.ts';

export function deleteShardRules(paras: DeleteShardParas): ShapeRules {
  return {
    clusterId: paras.cluster_id,
    codes: { unknown: 70_139, withoutMemo: 70_113 },
    check: (whole) => shardViolations(whole, paras),
  };
}

function shardViolations(
  { cluster, shards }: WholeCluster,
  { shard_id: id }: DeleteShardParas,
): readonly Violation[] {
  const violation = (rule: string, code: number): Violation => parasViolation('shard_id', id, rule, code);
  if (!shards.some((shard) => shard.id === id)) {
    const known = shards.map((shard) => `${String(shard.id)} (${shard.name})`).join(', ');
    return [violation(`must be a shard of cluster ${String(cluster.id)}, which has ${known}`, 70_140)];
  }
  return shards.length > 1 ? [] : [violation('must not be the only shard of its cluster', 70_174)];
}

/** Refuses a shard with tables before anything is changed. */
export async function prepareDeleteShard(
  context: Context,
  paras: DeleteShardParas,
): Promise<DeleteShardPrepared> {
  const { services, signal } = context;
  const whole = await requireWholeCluster(services, deleteShardRules(paras), signal);
  const { cluster } = whole;
  const { catalog } = services;
  // The way back of an import may not have read the logs of the shard yet.
  await catalog.database.read((sql) => catalog.imports.requireNone(sql, cluster.id), signal);
  const removal = await removalOf(context, whole, shardId(paras.shard_id));
  const prepared = {
    ...removal,
    dropsOld: paras.drop_old_tables ?? false,
    hasStandby: await isPaired(context, cluster.id),
  };
  await requireEmpty(context, prepared);
  return prepared;
}

/** All that the steps need to remove a shard. */
export async function removalOf(
  { services: { catalog }, signal }: Context,
  { cluster, shards, comps }: WholeCluster,
  id: ShardId,
): Promise<DeleteShardPrepared> {
  const shardName = shards.find((shard) => shard.id === id)?.name ?? '';
  const nodes = await catalog.readStorageNodes({ shardId: id }, signal);
  const backups = await catalog.database.read((sql) => catalog.backups.list(sql, cluster.id), signal);
  const full = await catalog.database.read((sql) => catalog.shards.listFull(sql, cluster.id), signal);
  return {
    wasMirrorsOnly: full.every((shard) => shard.id !== id),
    clusterId: cluster.id,
    clusterName: cluster.name,
    shardId: id,
    shardName,
    nodes: nodes.map((node) => ({
      nodeId: node.id,
      status: node.status,
      place: instancePlaceOf(node),
    })),
    comps: compsToUpdate(comps),
    hasBackup: backups.length > 0,
  };
}
