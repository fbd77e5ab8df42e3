import type {
  ClusterMapJson,
  Health,
  KnownClusterJson,
  KnownNodeJson,
  KnownShardJson,
  KnownStorageNodeJson,
  ShardMapJson,
  StorageCondition,
  StorageNodeMapJson,
  TroubleJson,
} from './api/topology-json.ts';

/**
 * The health of clusters, shards and nodes. The manager judges it here, once, from the last health checks and the
 * reports of agents, which are seconds apart. So all parts of the console, `kluster status` and the doctor agree.
 */

/** States of a shard in which its applications cannot commit. */
const withoutCommits: ReadonlySet<string> = new Set([
  'primary_stopped',
  'primary_unreachable',
  'primary_lost',
  'primary_closed',
  'primary_held',
  'primary_moved',
  'primary_full',
  'primary_frozen',
  'primary_isolated',
  'primary_unheard',
  'primary_starved',
  'group_down',
  'group_unknown',
]);

export function shardHealth(state: string | null): Health {
  if (state === null) return 'checking';
  if (state === 'healthy') return 'healthy';
  return withoutCommits.has(state) || state === 'second_writer' ? 'down' : 'degraded';
}

/** States that a job or an operator has caused. */
const intended: ReadonlyMap<string, Health> = new Map<string, Health>([
  ['active', 'healthy'],
  ['creating', 'incomplete'],
  ['manual_stop', 'stopped'],
  ['deleted', 'stopped'],
]);

/** Whether a node that should run does not. */
export const isDown = (status: string): boolean => !intended.has(status);

const hasDiskFault = ({ disk }: Pick<KnownNodeJson, 'disk'>): boolean =>
  disk !== null && ['full', 'frozen', 'failing'].includes(disk.state);

/** Of a compute node or a proxy. */
export function serverHealth(server: Pick<KnownNodeJson, 'status' | 'disk'>): Health {
  const health = intended.get(server.status) ?? 'down';
  if (health !== 'healthy') return health;
  if (hasDiskFault(server)) return 'down';
  return server.disk?.state === 'low' ? 'degraded' : 'healthy';
}

export function storageHealth({ condition, ...node }: StorageNodeMapJson): Health {
  switch (condition) {
    case 'serves':
    case 'in_step':
    case 'replicates':
    case 'away':
      return serverHealth(node);
    case 'checking':
      return 'checking';
    case 'not_replicating':
      return 'degraded';
    case 'closed':
    case 'stalled':
    case 'disk_fault':
      return 'down';
  }
}

const addressOf = ({ hostaddr, port }: KnownNodeJson): string => `${hostaddr}:${String(port)}`;

/** What the agent of a node says about it; null if it says nothing yet. */
function reported(node: KnownStorageNodeJson): StorageCondition | null {
  const { status, role, standing } = node;
  if (status !== 'active') return 'away';
  if (hasDiskFault(node)) return 'disk_fault';
  if (standing === null) return null;
  if (role === 'replica') {
    if (!standing.replicates) return 'not_replicating';
    return standing.acknowledges ? 'in_step' : 'replicates';
  }
  if (standing.stalled) return 'stalled';
  return standing.writable ? 'serves' : 'closed';
}

type Finding = Pick<KnownShardJson, 'state' | 'reason'>;

const unknown: Finding = { state: null, reason: null };

/** What the status of the nodes shows, before the next health check does. */
function shownByNodes(nodes: readonly KnownStorageNodeJson[]): Finding | null {
  const primary = nodes.find(({ role }) => role === 'source');
  if (primary?.status === 'manual_stop') {
    const reason = `the primary ${addressOf(primary)} was stopped by an operator: start it again`;
    return { state: 'primary_stopped', reason };
  }
  if (primary?.status === 'inactive')
    return { state: 'primary_unreachable', reason: `the primary ${addressOf(primary)} does not run` };
  const silent = nodes.find(({ status }) => status === 'unreachable');
  if (silent !== undefined)
    return { state: 'machine_silent', reason: `the agent of ${silent.hostaddr} does not answer` };
  const dead = nodes.find(({ status }) => isDown(status));
  if (dead !== undefined) return { state: 'node_unreachable', reason: `${addressOf(dead)} does not run` };
  if (primary === undefined || reported(primary) !== 'stalled') return null;
  return { state: 'primary_unheard', reason: `commits on ${addressOf(primary)} wait for acknowledgements` };
}

/** Reports that a healthy shard cannot have: one of the two is out of date. */
const contradicting: ReadonlySet<StorageCondition | null> = new Set<StorageCondition>([
  'closed',
  'not_replicating',
  'disk_fault',
]);

/** The state from the last health check, unless the nodes show that it is out of date. */
function currentFinding({ state, reason, nodes }: KnownShardJson): Finding {
  if (nodes.every(({ status }) => status === 'creating')) return unknown;
  if (state !== null && state !== 'healthy') return { state, reason };
  const shown = shownByNodes(nodes);
  if (shown !== null) return shown;
  return nodes.some((node) => contradicting.has(reported(node))) ? unknown : { state, reason };
}

/** States that concern one of the replicas. */
const ofReplica = /^(replica|member|node)_/;

/** What the node does. It is not said to work while the state of its shard says the opposite. */
function conditionOf(node: KnownStorageNodeJson, { state }: Finding, isFaultSeen: boolean): StorageCondition {
  const report = reported(node);
  if (report === 'away' || report === 'stalled' || report === 'not_replicating' || report === 'disk_fault')
    return report;
  if (state === null) return report ?? 'checking';
  const isOut = withoutCommits.has(state);
  if (node.role === 'source') {
    // The check is newer than a report that the primary is closed, as after a failover.
    const working = report === 'closed' ? 'checking' : 'serves';
    return isOut ? 'closed' : working;
  }
  const isSuspect = state !== 'healthy' && (report === null || (ofReplica.test(state) && !isFaultSeen));
  return isOut || isSuspect ? 'checking' : (report ?? 'replicates');
}

function judgeShard(shard: KnownShardJson): ShardMapJson {
  const { nodes } = shard;
  const finding = currentFinding(shard);
  const isMade = nodes.every(({ status }) => status === 'creating');
  const isFaultSeen = nodes.some((node) => {
    const report = reported(node);
    return node.role === 'replica' && (report === 'away' || contradicting.has(report));
  });
  return {
    ...shard,
    ...finding,
    health: isMade ? 'incomplete' : shardHealth(finding.state),
    nodes: nodes.map((node) => ({ ...node, condition: conditionOf(node, finding, isFaultSeen) })),
  };
}

function shardTroubles(shard: ShardMapJson): readonly TroubleJson[] {
  const { shard_name: where, health, state, reason, failover_suspended_until: until } = shard;
  const isAmiss = health === 'down' || health === 'degraded';
  return [
    ...(isAmiss && state !== null ? [{ health, where, state, reason: reason ?? '' }] : []),
    ...(until === null
      ? []
      : [
          {
            health: 'degraded',
            where,
            state: 'failover_suspended',
            reason: `there is no automatic failover until ${until}`,
          } as const,
        ]),
  ];
}

function serverTroubles(
  server: KnownNodeJson,
  where: string,
  state: 'compute_down' | 'proxy_down',
): readonly TroubleJson[] {
  if (serverHealth(server) !== 'down') return [];
  const reason = hasDiskFault(server)
    ? `the disk of ${server.hostaddr} is ${server.disk?.state ?? ''}`
    : `${addressOf(server)} is ${server.status}`;
  return [{ health: 'down', where, state, reason }];
}

function lowDisk(node: KnownNodeJson): readonly TroubleJson[] {
  if (node.disk?.state !== 'low') return [];
  const left = node.disk.available_mb;
  const reason = left === null ? 'there is little free space' : `only ${String(left)} MB are free`;
  return [{ health: 'degraded', where: addressOf(node), state: 'disk_low', reason }];
}

function healthOf(
  nodes: readonly KnownNodeJson[],
  shards: readonly ShardMapJson[],
  [worst]: readonly TroubleJson[],
): Health {
  if (nodes.every(({ status }) => status === 'creating')) return 'incomplete';
  if (worst !== undefined) return worst.health;
  return shards.some(({ health }) => health === 'checking') ? 'checking' : 'healthy';
}

/** Adds the health of a cluster and of its parts to what is known about it. */
export function judgeCluster(cluster: KnownClusterJson): ClusterMapJson {
  const { comps, proxies } = cluster;
  const shards = cluster.shards.map(judgeShard);
  const nodes = [...shards.flatMap((shard) => shard.nodes), ...comps];
  const troubles = [
    ...shards.flatMap(shardTroubles),
    ...comps.flatMap((comp) => serverTroubles(comp, comp.comp_name, 'compute_down')),
    ...proxies.flatMap((proxy) => serverTroubles(proxy, addressOf(proxy), 'proxy_down')),
    ...nodes.flatMap(lowDisk),
  ].toSorted((one, other) => Number(other.health === 'down') - Number(one.health === 'down'));
  return { ...cluster, shards, troubles, health: healthOf(nodes, shards, troubles) };
}
