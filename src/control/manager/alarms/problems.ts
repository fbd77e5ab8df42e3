import type { Catalog } from '../../catalog/catalog.ts';
import type { Sql } from '../../catalog/database/sql.ts';
import type { Problem } from '../../catalog/history/alarms.ts';
import type { DefinitionState } from '../../catalog/logs/definition-states.ts';
import { faultText, isDown, judgeCluster } from '../../../base/core/health.ts';
import type { AlarmType } from '../../../base/core/api/alarm-json.ts';
import type { Topology } from '../../../base/core/api/replay-topology.ts';
import type { ManagersJson } from '../../../base/core/api/rest-types.ts';
import type {
  KnownClusterJson,
  KnownMachineJson,
  KnownNodeJson,
} from '../../../base/core/api/topology-json.ts';
import { colonAddress, type HostPort } from '../../../base/core/model.ts';
import type { FailedJob } from '../../queries/failed-jobs.ts';
import { blockedShardRemedy, type BlockedShard } from '../../catalog/logs/blocked-shards.ts';

export interface Lasting extends Problem {
  readonly type: AlarmType;
}

export const nowhere = { clusterId: null, shardId: null, computeNodeId: null } as const;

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

export const isQuiet = ({ absence }: KnownMachineJson): boolean =>
  absence !== undefined && Date.parse(absence.quiet_until) > Date.now();

/** A drained machine and its servers may be down. */
export function withoutExcused(problems: readonly Problem[], { machines }: Topology): readonly Problem[] {
  const quiet = machines.filter((machine) => isQuiet(machine));
  return problems.filter(({ info }) => !quiet.some(({ hostaddr }) => hostaddr === info['ip']));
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

/** Finds the problems of a feature. */
export type AlarmCheck = (
  catalog: Catalog,
  sql: Sql,
  topology: Topology,
) => Promise<{
  /** They raise an alarm at once. */
  readonly certain?: readonly Problem[];
  /** They raise an alarm if they last for several checks. */
  readonly suspected?: readonly Problem[];
}>;
