import { clusterId, metadataClusterId, shardId, storageNodeId } from '../../../base/core/ids.ts';
import { colonAddress } from '../../../base/core/model.ts';
import { pointOfNoReturn, serial, type Group, type Step } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { drain } from '../nodes/drain.ts';
import { restartRetry } from '../nodes/instances.ts';
import { removalStep } from '../nodes/removal.ts';
import { readShard, replicaOf } from '../nodes/shard-now.ts';
import { updateComputeNodes } from '../clusters/update-compute-nodes.ts';
import type { DeleteNodePrepared } from './prepared.ts';

/**
 * 1. Stop the node's replication, once other nodes have all its transactions.
 * 2. Point of no return: remove the node and delete it from the catalog.
 * 3. Send the new topology to the compute nodes.
 */
export function deleteNodePlan(prepared: DeleteNodePrepared): Group<Services> {
  const what = `${colonAddress(prepared.place)} of ${prepared.shardName} of ${prepared.clusterName}`;
  return serial('delete_node', `delete ${what}`, [
    withdraw(prepared, what),
    pointOfNoReturn,
    removalStep(prepared.place, `node ${what}`),
    forget(prepared, what),
    updateComputeNodes(prepared.comps),
  ]);
}

function withdraw(prepared: DeleteNodePrepared, what: string): Step<Services> {
  const node = storageNodeId(prepared.nodeId);
  return {
    kind: 'step',
    key: 'withdraw',
    title: `take ${what} out of the shard`,
    deadlineMs: 180_000,
    retry: restartRetry,
    async run({ services, signal }) {
      const { catalog, shards } = services;
      const shard = shardId(prepared.shardId);
      // Suspends the health loop, which would start the replication again.
      await shards.alone(shard, async () => {
        const now = await readShard(services, shard, signal);
        await drain(now, replicaOf(now, node), signal);
        await catalog.shardRecords.ledgerOf(now.shard).setStatus({ id: node }, 'deleted', signal);
      });
      return null;
    },
    async undo({ services, signal }) {
      const { shard } = await readShard(services, shardId(prepared.shardId), signal);
      // The health check that follows starts replication again.
      await services.shards.alone(shard.id, () =>
        services.catalog.shardRecords.ledgerOf(shard).setStatus({ id: node }, prepared.formerStatus, signal),
      );
    },
  };
}

function forget(prepared: DeleteNodePrepared, what: string): Step<Services> {
  return {
    kind: 'step',
    key: 'forget',
    title: `remove ${what} from the catalog`,
    deadlineMs: 60_000,
    async run({ services, signal }) {
      const { database, storageNodes, clusters, metadataCluster } = services.catalog;
      if (prepared.clusterId === metadataClusterId) {
        await metadataCluster.removeNodes(new Set([prepared.place.instanceId]), signal);
        return null;
      }
      const cluster = clusterId(prepared.clusterId);
      await database.write(async (sql) => {
        await storageNodes.remove(sql, storageNodeId(prepared.nodeId));
        const nodes = await storageNodes.list(sql, { clusterId: cluster });
        // Consoles show one number for the whole cluster: the largest number of nodes in a shard.
        const counts = nodes.map((node) => nodes.filter((other) => other.shardId === node.shardId).length);
        await clusters.changeMemo(sql, cluster, { nodes: String(Math.max(...counts)) });
      }, signal);
      return null;
    },
  };
}
