import type { ShardId } from '../../../../base/core/ids.ts';
import type { StorageNode } from '../../../../base/core/model.ts';
import { serverUuid } from '../../../../base/engines/mysql/replication/gtid.ts';
import { replaceIdentity } from '../../../../base/engines/mysql/shard-identity.ts';
import { groupPortOffset } from '../../../../control/missions/nodes/node-specs.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { fill, recreateInstance } from '../../../../control/missions/nodes/life-cycle.ts';
import { readShard, type ShardNow } from '../../../../control/missions/nodes/shard-now.ts';
import { testReplicatedWrite } from '../../../../control/missions/clusters/test-write.ts';
import {
  startReplication,
  type FreshShard,
} from '../../../../control/missions/clusters/shard-replication.ts';

/**
 * A shard whose nodes were all created again: none replicates, and the recorded primary is the first member.
 */
function freshShard({ shard, primary, nodes, access }: ShardNow): FreshShard {
  const member = ({ hostaddr, port }: ShardNow['primary']) => ({
    hostaddr,
    port,
    groupReplicationPort: port + groupPortOffset,
  });
  const replicas = nodes.filter(({ id }) => id !== primary.id).map(member);
  const replication = access.account('replication');
  return { name: shard.name, members: [member(primary), ...replicas], access, replication };
}

/** Replaces the data of all other nodes by those of the recorded primary. Returns these nodes. */
export async function copyToReplicas(context: Context, id: ShardId): Promise<readonly StorageNode[]> {
  const now = await readShard(context.services, id, context.signal);
  const replicas = now.nodes.filter((node) => node.id !== now.primary.id);
  // In sequence, because a server can be the source of only one clone at a time.
  for (const target of replicas) {
    await recreateInstance(context, target, `job${String(context.jobId)}-copy`);
    await fill(context, now, target, { source: now.primary });
  }
  return replicas;
}

/** Starts and checks the replication of the shard, then lets the health loop check it again. */
export async function restartReplication(context: Context, id: ShardId): Promise<void> {
  const { services, signal } = context;
  const now = await readShard(services, id, signal);
  const { cluster, shard, primary, nodes } = now;
  const fresh = freshShard(now);
  await startReplication(fresh, { ...cluster, fullsyncLevel: shard.fullsyncLevel }, signal);
  // The restored data contains the identity of the other cluster.
  const identity = { clusterName: cluster.name, shardName: shard.name };
  await now.access.mysql(primary, signal, (session) => replaceIdentity(session, identity));
  await testReplicatedWrite(fresh, { clusterName: cluster.name, haMode: cluster.haMode }, signal);
  const uuid = await now.access.mysql(primary, signal, serverUuid);
  const { catalog } = services;
  await catalog.database.write(async (sql) => {
    for (const node of nodes) await catalog.storageNodes.setStatus(sql, node.id, 'active');
    await catalog.storageNodes.setPrimary(sql, id, primary.id, uuid);
  }, signal);
}

/** From now on the health loop ignores the shard. */
export async function takeOut({ services, signal }: Context, id: ShardId): Promise<void> {
  const { catalog, shards } = services;
  await shards.alone(id, async () => {
    const { nodes } = await readShard(services, id, signal);
    await catalog.database.write(async (sql) => {
      for (const node of nodes) await catalog.storageNodes.beginRebuild(sql, node.id, false);
    }, signal);
  });
}

/** Empties the shard and makes it active again, regardless of earlier changes by the job. */
export async function resetShard(context: Context, id: ShardId): Promise<void> {
  const { nodes } = await readShard(context.services, id, context.signal);
  // The shard was not changed yet, or the undo is already complete.
  if (nodes.every(({ status }) => status !== 'creating')) return;
  const key = `job${String(context.jobId)}-empty-${String(context.attempt)}`;
  await Promise.all(nodes.map((node) => recreateInstance(context, node, key)));
  await restartReplication(context, id);
}
