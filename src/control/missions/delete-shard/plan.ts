import { clusterId, shardId, storageNodeId } from '../../../base/core/ids.ts';
import { makeReadOnly } from '../../../base/engines/mysql/replication/read-only.ts';
import { parallel, pointOfNoReturn, serial, type Group, type Step } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { removalStep } from '../nodes/removal.ts';
import { awaitStandbyLogs } from '../clusters/await-standby.ts';
import { updateComputeNodes } from '../clusters/update-compute-nodes.ts';
import { requireEmpty } from './empty-shard.ts';
import type { DeleteShardPrepared } from './prepared.ts';
import { dropMirrors, keepMirrorsOnly } from './steps/mirrors.ts';
import { catalogStep } from '../catalog-step.ts';

/** The steps that features add. */
export interface DeleteShardSteps {
  readonly endWaysBack: (prepared: DeleteShardPrepared) => Step<Services>;
  readonly storeLogs: (prepared: DeleteShardPrepared) => Step<Services>;
}

/**
 * 1. Use the shard for mirrored tables only, then for nothing.
 * 2. Wait until its binary logs are stored, close it for writes and check again that it is empty.
 * 3. Point of no return: delete it from the catalog in one transaction.
 * 4. Send the new topology to the compute nodes.
 * 5. Remove the nodes.
 */
export function deleteShardPlan(
  prepared: DeleteShardPrepared,
  { endWaysBack, storeLogs }: DeleteShardSteps,
): Group<Services> {
  const { shardName, clusterName } = prepared;
  return serial('delete_shard', `delete ${shardName} of ${clusterName}`, [
    keepMirrorsOnly(prepared),
    serial('mirrors', 'stop using the shard', [updateComputeNodes(prepared.comps), dropMirrors(prepared)]),
    ...(prepared.dropsOld === true ? [endWaysBack(prepared)] : []),
    ...(prepared.hasBackup === true ? [storeLogs(prepared)] : []),
    ...(prepared.hasStandby === true ? [awaitStandbyLogs(prepared.clusterId, shardName)] : []),
    close(prepared),
    pointOfNoReturn,
    forget(prepared),
    updateComputeNodes(prepared.comps),
    removeNodes(prepared),
  ]);
}

export function removeNodes({ shardName, clusterName, nodes }: DeleteShardPrepared): Group<Services> {
  return parallel(
    'nodes',
    `remove the nodes of ${shardName}`,
    nodes.map(({ place }) => removalStep(place, `${shardName} of ${clusterName}`)),
  );
}

/** Marks the nodes as deleted first, so that the health loop does not open the shard again. */
function close(prepared: DeleteShardPrepared): Step<Services> {
  const shard = shardId(prepared.shardId);
  return {
    kind: 'step',
    key: 'close',
    title: `close ${prepared.shardName} for writes`,
    deadlineMs: 150_000,
    run: (context) =>
      context.services.shards.alone(shard, async () => {
        const { database, storageNodes } = context.services.catalog;
        await database.write(async (sql) => {
          for (const { nodeId } of prepared.nodes) {
            await storageNodes.setStatus(sql, storageNodeId(nodeId), 'deleted');
          }
        }, context.signal);
        await requireEmpty(context, prepared, makeReadOnly);
        return null;
      }),
    // After this the health loop checks the shard at once and opens it.
    undo: ({ services, signal }) =>
      services.shards.alone(shard, async () => {
        const { database, storageNodes } = services.catalog;
        await database.write(async (sql) => {
          for (const { nodeId, status } of prepared.nodes) {
            await storageNodes.setStatus(sql, storageNodeId(nodeId), status);
          }
        }, signal);
      }),
  };
}

export function forget(prepared: DeleteShardPrepared): Step<Services> {
  return catalogStep({
    key: 'forget',
    title: `remove ${prepared.shardName} from the catalog`,
    deadlineMs: 60_000,
    async write({ shards, storageNodes, topologyLog, clusters }, sql) {
      const cluster = clusterId(prepared.clusterId);
      for (const { nodeId } of prepared.nodes) await storageNodes.remove(sql, storageNodeId(nodeId));
      await shards.remove(sql, shardId(prepared.shardId));
      await topologyLog.record(sql, cluster);
      const left = await shards.list(sql, cluster);
      await clusters.changeMemo(sql, cluster, { shards: String(left.length) });
    },
  });
}
