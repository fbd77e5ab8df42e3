import { topologyChanged } from '../../../catalog/topology-changed.ts';
import { clusterId, computeNodeId, type ShardId } from '../../../../base/core/ids.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { pushTopology } from '../../../ha/act/push-topology.ts';
import type { Step } from '../../../jobs/plan.ts';
import type { Services } from '../../../jobs/services.ts';
import { readClusterAccounts } from '../../nodes/accounts.ts';
import type { Context, ShardOrder } from '../../clusters/orders.ts';
import { recordShard } from '../../clusters/record-shard.ts';
import type { AddShardsPrepared } from '../prepared.ts';

/**
 * Adds the shards to the catalog. From then on the health loop checks them, and the compute nodes get their
 * addresses.
 */
export function recordShards(prepared: AddShardsPrepared, orders: readonly ShardOrder[]): Step<Services> {
  return {
    kind: 'step',
    key: 'record',
    title: 'record the shards in the catalog',
    deadlineMs: 60_000,
    async run(context) {
      const { services, signal } = context;
      const cluster = clusterId(prepared.clusterId);
      const accounts = await readClusterAccounts(services, cluster, signal);
      const { settings } = prepared;
      const shardIds = await services.catalog.database.write(async (sql) => {
        const { shards } = services.catalog;
        const [first] = await shards.list(sql, cluster);
        const ids: number[] = [];
        for (const order of orders) {
          const shard = await recordShard(context, sql, {
            order,
            accounts,
            status: 'active',
            degrade: first?.degrade ?? { enabled: false, afterSeconds: 0 },
            bufferPoolMb: settings.innodb_size,
            cpuCores: settings.cpu_cores,
            maximumStorageGb: settings.max_storage_size,
          });
          await shards.setMirrorsOnly(sql, shard.id, true);
          ids.push(shard.id);
        }
        await topologyChanged(sql, cluster);
        return ids;
      }, signal);
      return { shardIds };
    },
    async undo(context) {
      const { services, signal } = context;
      const { catalog } = services;
      const shards = await catalog.database.read(
        (sql) => catalog.shards.list(sql, clusterId(prepared.clusterId)),
        signal,
      );
      const names = new Set(prepared.shards.map(({ name }) => name));
      for (const { id } of shards.filter(({ name }) => names.has(name))) {
        await services.shards.alone(id, () => forgetShard(context, id));
      }
      // The compute nodes must stop using the shards before the engines are removed.
      for (const { id } of prepared.comps) await sendTopology(context, id);
    },
  };
}

async function forgetShard({ services, signal }: Context, id: ShardId): Promise<void> {
  const { database, shards, storageNodes } = services.catalog;
  await database.write(async (sql) => {
    const nodes = await storageNodes.list(sql, { shardId: id });
    for (const node of nodes) await storageNodes.remove(sql, node.id);
    await shards.remove(sql, id);
  }, signal);
}

/** A compute node that does not answer gets the topology later (`ComputeWatch`). */
async function sendTopology({ services, signal }: Context, comp: number): Promise<void> {
  try {
    await pushTopology(services.catalog, computeNodeId(comp), signal);
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof KlusterError) || error.kind !== 'engine_sql') throw error;
  }
}
