import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { metadataClusterId } from '../../../../base/core/ids.ts';
import type { Cluster, ComputeNode, StorageNode } from '../../../../base/core/model.ts';
import { dataBytes } from '../../../../base/engines/mysql/copies/data-copies.ts';
import { metadataSizing } from '../../../../control/missions/add-nodes/metadata-sizing.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { findWholeCluster } from '../../../../control/missions/clusters/whole-cluster.ts';
import { answerOf } from '../../../../control/missions/nodes/held-by-others.ts';
import { shardArchitecture, shardVersion } from '../../../../control/missions/nodes/node-versions.ts';
import { readShard } from '../../../../control/missions/nodes/shard-now.ts';
import { nodeSizing, type NodeSizing } from '../../../../control/missions/placing/sizing.ts';
import type { Need } from './room.ts';

export type Scope = Pick<Context, 'services' | 'signal'>;

const mebibyte = 2 ** 20;
const limits = { connectTimeoutMs: 3000 };

const refusal = (why: string): KlusterError => new KlusterError('replacement_refused', why);

async function sizingOf({ services: { catalog }, signal }: Scope, id: Cluster['id']): Promise<NodeSizing> {
  if (id === metadataClusterId) return metadataSizing;
  const codes = { unknown: 0, withoutMemo: 0 };
  const whole = await catalog.database.read((sql) => findWholeCluster(catalog, sql, id, codes), signal);
  if ('rule' in whole) throw refusal('its cluster is not complete');
  return nodeSizing({ ...whole.settings, comps: whole.comps.length });
}

export async function computeNeed(scope: Scope, comp: ComputeNode): Promise<Omit<Need, 'peers'>> {
  return { machineType: 'computer', demand: (await sizingOf(scope, comp.clusterId)).compute };
}

/** @throws KlusterError replacement_refused if there is nothing to copy */
export async function storageNeed(scope: Scope, node: StorageNode): Promise<Omit<Need, 'peers'>> {
  const { services, signal } = scope;
  const { cluster, access, primary } = await readShard(services, node.shardId, signal);
  const { memoryMb, diskMb } = (await sizingOf(scope, node.clusterId)).storage;
  const bytes = await answerOf(signal, () => access.mysql(primary, signal, dataBytes, limits));
  if (bytes === null && cluster.haMode === 'no_rep')
    throw refusal(
      'it does not answer, and has no replica: start the machine, or restore a backup of the cluster',
    );
  if (bytes === null) {
    const why = services.shards.lastDiagnosis(node.shardId)?.reason ?? 'its primary does not answer';
    throw refusal(`the shard must fail over first: ${why}`);
  }
  return {
    machineType: 'storage',
    demand: { memoryMb, diskMb: Math.max(diskMb, Math.ceil(bytes / mebibyte)) },
    version: await shardVersion(scope, node.shardId),
    architecture: await shardArchitecture(scope, node.shardId),
  };
}
