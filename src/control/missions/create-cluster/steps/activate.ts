import type { ClusterMemo } from '../../../catalog/nodes/cluster-memo.ts';
import { computeNodeId, shardId, storageNodeId } from '../../../../base/core/ids.ts';
import type { Step } from '../../../jobs/plan.ts';
import type { Services } from '../../../jobs/services.ts';
import { readClusterAccounts } from '../../nodes/accounts.ts';
import { settledDiagnosis } from '../../nodes/settled-diagnosis.ts';
import { raiseMetadataConnections } from '../../clusters/connection-limits.ts';
import { proxyMemo } from '../../clusters/proxy-settings.ts';
import { recordProxies } from '../../proxies/start-proxies.ts';
import { registeredId, type ClusterOrder } from '../context.ts';
import { recordedCluster, stepPaths } from '../prepared.ts';

/**
 * The last step: makes the new nodes active, marks their ports as used, and shows the cluster in consoles.
 */
export function activate(order: ClusterOrder): Step<Services> {
  const { prepared } = order;
  return {
    kind: 'step',
    key: 'activate',
    title: `activate ${prepared.clusterName}`,
    deadlineMs: 60_000,
    async run(context) {
      const { catalog } = context.services;
      const cluster = registeredId(context);
      const instances = [
        ...order.shards.flatMap((shard) => shard.nodes.map((_, node) => shard.instanceOf(cluster, node + 1))),
        ...order.comps.map((comp) => comp.instanceOf(cluster)),
      ];
      const { application } = await readClusterAccounts(context.services, cluster, context.signal);
      const { shardIds, storageNodeIds, computeNodeIds } = context.outputOf(
        stepPaths.record,
        recordedCluster,
      );
      await raiseMetadataConnections(context, cluster, order.sizing.clients);
      await catalog.database.write(async (sql) => {
        for (const instance of instances) await catalog.ports.markUsed(sql, instance);
        for (const id of storageNodeIds.flat()) {
          await catalog.storageNodes.setStatus(sql, storageNodeId(id), 'active');
        }
        for (const id of computeNodeIds)
          await catalog.computeNodes.setStatus(sql, computeNodeId(id), 'active');
        await recordProxies(context, sql, {
          settings: order.paras,
          parent: 'create_cluster',
          orders: order.comps,
          comps: computeNodeIds,
          application,
        });
        await catalog.topologyLog.record(sql, cluster);
        await catalog.clusters.setMemo(sql, cluster, clusterMemo(order));
      }, context.signal);
      // `kluster status` shows the state of the new shards as soon as the job is done.
      await Promise.all(
        shardIds.map((id) => settledDiagnosis(context.services, shardId(id), context.signal)),
      );
      return null;
    },
  };
}

function clusterMemo({ paras, fullsyncLevel, computerUser }: ClusterOrder): ClusterMemo {
  const text = (value: number | undefined): string => (value === undefined ? '' : String(value));
  return {
    ha_mode: paras.ha_mode,
    shards: String(paras.shards),
    nodes: String(paras.nodes),
    comps: String(paras.comps),
    max_storage_size: text(paras.max_storage_size),
    max_connections: text(paras.max_connections),
    cpu_cores: text(paras.cpu_cores),
    cpu_limit_mode: paras.cpu_limit_mode ?? paras.cpu_limit_node ?? 'quota',
    computer_user: computerUser,
    innodb_size: text(paras.innodb_size),
    ...(paras.shared_buffers !== undefined && { shared_buffers: text(paras.shared_buffers) }),
    dbcfg: paras.dbcfg === true ? '1' : '0',
    fullsync_level: String(fullsyncLevel),
    install_proxysql: '0',
    ...proxyMemo(paras),
    data_storage_MB: text(paras.data_storage_MB),
    log_storage_MB: text(paras.log_storage_MB),
  };
}
