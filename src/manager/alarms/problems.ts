import type { Problem } from '../../catalog/history/alarms.ts';
import type { Later } from '../../catalog/later-work.ts';
import { isDown } from '../../core/health.ts';
import type { Topology } from '../../core/api/replay-topology.ts';
import type { KnownClusterJson } from '../../core/api/topology-json.ts';
import type { FailedJob } from '../../queries/failed-jobs.ts';

function problemsOfCluster(cluster: KnownClusterJson, silent: ReadonlySet<string>): readonly Problem[] {
  const { cluster_id: clusterId } = cluster;
  // A machine that does not answer is one problem, not one for each of its nodes.
  const isAmiss = ({ hostaddr, status }: { readonly hostaddr: string; readonly status: string }): boolean =>
    !silent.has(hostaddr) && isDown(status);
  const storage = cluster.shards.flatMap(({ shard_id: shardId, reason, nodes }) =>
    nodes.filter(isAmiss).map(({ node_id: id, hostaddr, port, role, status }): Problem => ({
      key: `storage:${String(id)}`,
      type: 'storage_node_exception',
      level: role === 'source' ? 'FATAL' : 'ERROR',
      clusterId,
      shardId,
      computeNodeId: null,
      info: {
        cluster_id: String(clusterId),
        shard_id: String(shardId),
        ip: hostaddr,
        port: String(port),
        message: reason ?? `the node is ${status}`,
      },
    })),
  );
  const compute = cluster.comps.filter(isAmiss).map(({ comp_id: id, hostaddr, port, status }): Problem => ({
    key: `compute:${String(id)}`,
    type: 'comp_node_exception',
    level: 'ERROR',
    clusterId,
    shardId: null,
    computeNodeId: id,
    info: {
      cluster_id: String(clusterId),
      ip: hostaddr,
      port: String(port),
      message: `the compute node is ${status}`,
    },
  }));
  return [...storage, ...compute];
}

/** Finds the problems that people should handle. */
export function problemsOf({ machines, clusters }: Topology): readonly Problem[] {
  const silent = machines.filter(({ status }) => status === 'offline').map(({ hostaddr }) => hostaddr);
  return [
    ...silent.map((hostaddr): Problem => ({
      key: `machine:${hostaddr}`,
      type: 'machine_offline',
      level: 'FATAL',
      clusterId: null,
      shardId: null,
      computeNodeId: null,
      info: { ip: hostaddr, message: 'the agent of the machine does not answer' },
    })),
    ...clusters.flatMap((cluster) => problemsOfCluster(cluster, new Set(silent))),
  ];
}

/** Tables that were moved to another shard, and whose old copies have missed a change. */
export function problemOfWayBack({ job, clusterId }: Pick<Later<unknown>, 'job' | 'clusterId'>): Problem {
  return {
    key: `way_back:${String(job)}`,
    type: 'way_back_lost',
    level: 'ERROR',
    clusterId,
    shardId: null,
    computeNodeId: null,
    jobId: job,
    info: {
      cluster_id: String(clusterId),
      message: `move_back of job ${String(job)} is not possible any more; cluster_scheduler_jobs has the reason`,
    },
  };
}

/** Consoles show an alarm of the job's type with the parameters that they know. */
export function problemOfJob({ id, jobType, clusterId, paras, error }: FailedJob): Problem {
  return {
    key: `job:${String(id)}`,
    type: jobType,
    level: 'ERROR',
    clusterId,
    shardId: null,
    computeNodeId: null,
    jobId: id,
    info: { ...paras, id: String(id), paras, message: error },
  };
}
