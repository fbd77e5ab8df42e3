import type { Problem } from '../../catalog/history/alarms.ts';
import type { Later } from '../../catalog/later-work.ts';
import type { DefinitionState } from '../../catalog/logs/definition-states.ts';
import { faultText, isDown, judgeCluster } from '../../core/health.ts';
import type { AlarmType } from '../../core/api/alarm-json.ts';
import type { Topology } from '../../core/api/replay-topology.ts';
import type { ManagersJson } from '../../core/api/rest-types.ts';
import type { KnownClusterJson, KnownNodeJson } from '../../core/api/topology-json.ts';
import { colonAddress, type HostPort } from '../../core/model.ts';
import type { ImportStatus } from '../../imports/core/import-status.ts';
import type { FailedJob } from '../../queries/failed-jobs.ts';
import type { PairStatus } from '../../standby/core/pair-status.ts';
import { blockedShardRemedy, type BlockedShard } from '../../catalog/logs/blocked-shards.ts';

interface Lasting extends Problem {
  readonly type: AlarmType;
}

const nowhere = { clusterId: null, shardId: null, computeNodeId: null } as const;

const serverInfo = ({ hostaddr, port }: HostPort, message: string) => ({
  ip: hostaddr,
  port: String(port),
  message,
});

/** A copy that runs is no problem. After a failed one, the state is `replica_unfinished`. */
const isFine = (state: string | null): boolean => state === 'healthy' || state === 'replica_empty';

/** Faults of shards whose nodes all run, such as a full disk or broken replication. */
function problemsOfShards(cluster: KnownClusterJson): readonly Lasting[] {
  const { cluster_id: clusterId } = cluster;
  return judgeCluster(cluster).shards.flatMap(({ shard_id: shardId, health, state, reason, nodes }) => {
    const isAmiss = (health === 'down' || health === 'degraded') && state !== 'primary_stopped';
    if (!isAmiss || reason === null || isFine(state) || nodes.some(({ status }) => isDown(status))) return [];
    const info = { cluster_id: String(clusterId), shard_id: String(shardId), message: reason };
    const level = health === 'down' ? 'FATAL' : 'ERROR';
    return {
      ...nowhere,
      key: `shard:${String(shardId)}`,
      type: 'shard_exception',
      level,
      clusterId,
      shardId,
      info,
    };
  });
}

function problemsOfCluster(cluster: KnownClusterJson, silent: ReadonlySet<string>): readonly Lasting[] {
  const { cluster_id: clusterId } = cluster;
  const named = { cluster_id: String(clusterId) };
  // A machine that does not answer is one problem, not one for each of its nodes.
  const isAmiss = ({ hostaddr, status }: KnownNodeJson): boolean => !silent.has(hostaddr) && isDown(status);
  const storage = cluster.shards.flatMap(({ shard_id: shardId, reason, nodes }) =>
    nodes.filter(isAmiss).map((node): Lasting => ({
      ...nowhere,
      key: `storage:${String(node.node_id)}`,
      type: 'storage_node_exception',
      level: node.role === 'source' ? 'FATAL' : 'ERROR',
      clusterId,
      shardId,
      info: { ...named, shard_id: String(shardId), ...serverInfo(node, reason ?? faultText(node)) },
    })),
  );
  const compute = cluster.comps.filter(isAmiss).map((comp): Lasting => ({
    ...nowhere,
    key: `compute:${String(comp.comp_id)}`,
    type: 'comp_node_exception',
    level: 'ERROR',
    clusterId,
    computeNodeId: comp.comp_id,
    info: { ...named, ...serverInfo(comp, faultText(comp)) },
  }));
  const proxies = cluster.proxies.filter(isAmiss).map((proxy): Lasting => ({
    ...nowhere,
    key: `proxy:${String(proxy.comp_id)}:${String(proxy.port)}`,
    type: 'proxy_exception',
    level: 'ERROR',
    clusterId,
    computeNodeId: proxy.comp_id,
    info: { ...named, ...serverInfo(proxy, faultText(proxy)) },
  }));
  return [...storage, ...compute, ...proxies, ...problemsOfShards(cluster)];
}

/** Managers and metadata servers that are missing. Each makes the next failure an outage. */
export function problemsOfManagement({ managers, metadata }: ManagersJson): readonly Problem[] {
  const { state, reason } = metadata;
  const problem = { ...nowhere, level: 'ERROR' } as const;
  const silent = managers
    .filter(({ status }) => status === 'offline')
    .map((manager): Lasting => ({
      ...problem,
      key: `manager:${colonAddress(manager)}`.slice(0, 200),
      type: 'manager_offline',
      info: serverInfo(manager, 'the manager does not answer'),
    }));
  if (state === null || isFine(state)) return silent;
  const ofMetadata: Lasting = {
    ...problem,
    key: 'metadata',
    type: 'metadata_exception',
    info: { message: reason ?? state },
  };
  return [...silent, ofMetadata];
}

/** Finds the problems that people should handle. */
export function problemsOf({ machines, clusters }: Topology): readonly Problem[] {
  const silent = machines.filter(({ status }) => status === 'offline').map(({ hostaddr }) => hostaddr);
  return [
    ...silent.map((hostaddr): Lasting => ({
      key: `machine:${hostaddr}`,
      type: 'machine_offline',
      level: 'FATAL',
      ...nowhere,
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

export function problemOfBlockedShard({ clusterId, shardId, reason }: BlockedShard): Problem {
  const problem: Lasting = {
    ...nowhere,
    key: `ddl:${String(shardId)}`,
    type: 'ddl_blocked',
    level: 'ERROR',
    clusterId,
    shardId,
    info: {
      cluster_id: String(clusterId),
      shard_id: String(shardId),
      message: `${reason}. ${blockedShardRemedy}`,
    },
  };
  return problem;
}

export function problemsOfDefinitions({
  clusterId,
  id,
  difference,
  ...at
}: DefinitionState): readonly Problem[] {
  if (difference === null) return [];
  const info = {
    cluster_id: String(clusterId),
    ...serverInfo(at, `the compute node has other definitions than its cluster: ${difference}`),
  };
  const problem: Lasting = {
    ...nowhere,
    key: `definitions:${String(id)}`,
    type: 'comp_node_exception',
    level: 'ERROR',
    clusterId,
    computeNodeId: id,
    info,
  };
  return [problem];
}

/** An import that has stopped, or whose changes do not flow. */
export function problemOfImport(one: ImportStatus & { readonly message: string }): Problem {
  const { import_id: id, cluster_id: clusterId, message } = one;
  const problem: Lasting = {
    ...nowhere,
    key: `import:${String(id)}:${one.is_stopped ? 'stopped' : 'waits'}`,
    type: 'import_exception',
    level: 'ERROR',
    clusterId,
    info: { cluster_id: String(clusterId), message },
  };
  return problem;
}

const levelsOfPairs: Partial<Record<PairStatus['state'], Problem['level']>> = {
  deposed: 'FATAL',
  stopped: 'WARNING',
};

/** A standby that does not protect its primary. A pair within one installation has one alarm, not two. */
export function problemsOfPairs(pairs: readonly PairStatus[]): readonly Problem[] {
  return pairs.flatMap(({ rcr_id: id, cluster_id: clusterId, role, state, reason, peer }): Lasting[] => {
    const isRepeated = peer.managers.length === 0 && role === 'primary' && state !== 'deposed';
    if (reason === null || isRepeated) return [];
    const type = state === 'lagging' ? 'rcr_delay' : 'rcr_sync_abnormal';
    const level = levelsOfPairs[state] ?? 'ERROR';
    const info = {
      cluster_id: String(clusterId),
      // XPanel needs both.
      rcr_infos_id: String(id),
      dump_host: peer.managers.join(','),
      message: reason,
    };
    return [{ ...nowhere, key: `pair:${String(clusterId)}:${state}`, type, level, clusterId, info }];
  });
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
