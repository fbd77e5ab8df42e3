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
export function serverHealth(server: Pick<KnownNodeJson, 'status' | 'disk' | 'answers'>): Health {
  if (server.answers === true) return 'degraded';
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
    case 'no_primary':
      return 'degraded';
    case 'silent':
    case 'closed':
    case 'stalled':
    case 'disk_fault':
      return 'down';
  }
}

const addressOf = ({ hostaddr, port }: Pick<KnownNodeJson, 'hostaddr' | 'port'>): string =>
  `${hostaddr}:${String(port)}`;

/** Whether it is known not to work. A server whose agent is silent may well work. */
const hasFailed = ({ status }: KnownNodeJson): boolean => isDown(status) && status !== 'unreachable';

const agentText = ({ hostaddr }: KnownNodeJson): string => `the agent of ${hostaddr} does not answer`;

/** Why a server does not work, in words. */
export function faultText(server: KnownNodeJson): string {
  const at = addressOf(server);
  if (server.status === 'unreachable') return agentText(server);
  if (server.status === 'starting') return `${at} is starting`;
  if (server.pid === null) return `${at} does not run`;
  return server.status === 'unresponsive'
    ? `${at} runs, but does not answer`
    : `${at} runs, but does not answer or cannot read every shard`;
}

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

/** Health checks leave a node to the job that copies it, but the shard lacks this node meanwhile. */
export function emptyReplica(
  nodes: readonly Pick<KnownNodeJson, 'hostaddr' | 'port' | 'status'>[],
): Finding | null {
  const empty = nodes.find(({ status }) => status === 'creating');
  if (empty === undefined) return null;
  return { state: 'replica_empty', reason: `${addressOf(empty)} has no complete copy of the data yet` };
}

/** What the status of the nodes shows, before the next health check does. */
function shownByNodes(nodes: readonly KnownStorageNodeJson[]): Finding | null {
  const primary = nodes.find(({ role }) => role === 'source');
  if (primary?.status === 'manual_stop') {
    const reason = `the primary ${addressOf(primary)} was stopped by an operator: start it again`;
    return { state: 'primary_stopped', reason };
  }
  if (primary !== undefined && hasFailed(primary))
    return { state: 'primary_unreachable', reason: `the primary ${faultText(primary)}` };
  const silent = nodes.find(({ status }) => status === 'unreachable');
  if (silent !== undefined) return { state: 'machine_silent', reason: agentText(silent) };
  const dead = nodes.find(hasFailed);
  if (dead !== undefined) return { state: 'node_unreachable', reason: faultText(dead) };
  if (primary === undefined || reported(primary) !== 'stalled') return emptyReplica(nodes);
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

/** States in which replicas have nothing to replicate from. */
const withoutPrimary: ReadonlySet<string> = new Set([
  'primary_stopped',
  'primary_unreachable',
  'primary_lost',
  'primary_isolated',
  'group_down',
  'group_unknown',
]);

/** A reason names the nodes that it is about. Events keep it, so this works for the past too. */
const isNamed = (node: KnownNodeJson, { reason }: Finding): boolean =>
  (reason ?? '').split(/[\s,;()]+|:(?:\s|$)/).includes(addressOf(node));

interface ShardSeen extends Finding {
  /** Whether the fault of the shard is known to be that of a certain replica. */
  readonly isFaultSeen: boolean;
  readonly lacksReplicas: boolean;
}

/** What the node does. It is not said to work while the state of its shard says the opposite. */
function conditionOf(node: KnownStorageNodeJson, shard: ShardSeen): StorageCondition {
  const { state } = shard;
  const report = reported(node);
  if (report === 'away' || report === 'stalled' || report === 'disk_fault') return report;
  if (state === null) return report ?? 'checking';
  if (node.role === 'source') {
    if (withoutCommits.has(state)) return 'closed';
    if (shard.lacksReplicas) return 'stalled';
    // The check is newer than a report that the primary is closed, as after a failover.
    return report === 'closed' ? 'checking' : 'serves';
  }
  return replicaCondition(node, { ...shard, state }, report);
}

function replicaCondition(
  node: KnownNodeJson,
  shard: ShardSeen & { readonly state: string },
  report: StorageCondition | null,
): StorageCondition {
  const { state } = shard;
  if (withoutPrimary.has(state)) return 'no_primary';
  if (report === 'not_replicating') return report;
  if (ofReplica.test(state)) {
    if (isNamed(node, shard)) return state === 'node_unreachable' ? 'silent' : 'not_replicating';
    return shard.isFaultSeen ? (report ?? 'replicates') : 'checking';
  }
  return report ?? (state === 'healthy' ? 'replicates' : 'checking');
}

/** Whether so many replicas are out that no commit can get its acknowledgements, even if none waits yet. */
function tooFewReplicas({ nodes, acknowledgements }: KnownShardJson, finding: Finding): boolean {
  const replicas = nodes.filter(({ role }) => role === 'replica');
  const isSilent = (node: KnownNodeJson): boolean =>
    finding.state === 'node_unreachable' && isNamed(node, finding);
  const out = replicas.filter((node) => hasFailed(node) || node.status === 'manual_stop' || isSilent(node));
  return out.length > 0 && replicas.length - out.length < acknowledgements;
}

function judgeShard(shard: KnownShardJson, haMode: string): ShardMapJson {
  const { nodes } = shard;
  const finding = currentFinding(shard);
  const isFaultSeen = nodes.some((node) => {
    const report = reported(node);
    const isAmiss = report === 'away' || contradicting.has(report) || isNamed(node, finding);
    return node.role === 'replica' && isAmiss;
  });
  const seen = { ...finding, isFaultSeen, lacksReplicas: haMode === 'rbr' && tooFewReplicas(shard, finding) };
  const judged = nodes.map((node) => ({ ...node, condition: conditionOf(node, seen) }));
  const isMade = nodes.every(({ status }) => status === 'creating');
  const health = judged.some(isStalledPrimary) ? 'down' : shardHealth(finding.state);
  return { ...shard, ...finding, health: isMade ? 'incomplete' : health, nodes: judged };
}

const isStalledPrimary = ({ role, condition }: StorageNodeMapJson): boolean =>
  role === 'source' && condition === 'stalled';

function shardTroubles(shard: ShardMapJson): readonly TroubleJson[] {
  const { shard_name: where, state, reason, failover_suspended_until: until } = shard;
  const health = shardHealth(state);
  const isAmiss = health === 'down' || health === 'degraded';
  const blocked = {
    health: 'down',
    where,
    state: 'too_few_replicas',
    reason: 'no commit ends until enough replicas work again',
  } as const;
  return [
    ...(shard.health === 'down' && health !== 'down' ? [blocked] : []),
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
  if (server.answers === true)
    return [{ health: 'degraded', where, state: 'machine_silent', reason: agentText(server) }];
  if (serverHealth(server) !== 'down') return [];
  const reason = hasDiskFault(server)
    ? `the disk of ${server.hostaddr} is ${server.disk?.state ?? ''}`
    : faultText(server);
  return [{ health: 'down', where, state, reason }];
}

function lowDisk(node: KnownNodeJson): readonly TroubleJson[] {
  if (node.disk?.state !== 'low') return [];
  const left = node.disk.available_mb;
  const reason = left === null ? 'there is little free space' : `only ${String(left)} MB are free`;
  return [{ health: 'degraded', where: addressOf(node), state: 'disk_low', reason }];
}

function pairTroubles({ pair }: KnownClusterJson): readonly TroubleJson[] {
  if (pair === undefined || pair.reason === null) return [];
  const health = pair.state === 'deposed' ? 'down' : 'degraded';
  return [{ health, where: 'pair', state: `pair_${pair.state}`, reason: pair.reason }];
}

function healthOf(
  comps: readonly KnownNodeJson[],
  shards: readonly ShardMapJson[],
  [worst]: readonly TroubleJson[],
): Health {
  const nodes = [...shards.flatMap((shard) => shard.nodes), ...comps];
  if (nodes.every(({ status }) => status === 'creating')) return 'incomplete';
  if (worst !== undefined) return worst.health;
  if (comps.length > 0 && comps.every(({ status }) => status === 'manual_stop')) return 'stopped';
  return shards.some(({ health }) => health === 'checking') ? 'checking' : 'healthy';
}

/** Adds the health of a cluster and of its parts to what is known about it. */
export function judgeCluster(cluster: KnownClusterJson): ClusterMapJson {
  const { comps, proxies } = cluster;
  const shards = cluster.shards.map((shard) => judgeShard(shard, cluster.ha_mode));
  const nodes = [...shards.flatMap((shard) => shard.nodes), ...comps];
  const troubles = [
    ...shards.flatMap(shardTroubles),
    ...comps.flatMap((comp) => serverTroubles(comp, comp.comp_name, 'compute_down')),
    // Without its agent nothing is known of a proxy. The compute node beside it stands for the machine.
    ...proxies
      .filter(({ status }) => status !== 'unreachable')
      .flatMap((proxy) => serverTroubles(proxy, addressOf(proxy), 'proxy_down')),
    ...nodes.flatMap(lowDisk),
    ...pairTroubles(cluster),
  ].toSorted((one, other) => Number(other.health === 'down') - Number(one.health === 'down'));
  return { ...cluster, shards, troubles, health: healthOf(comps, shards, troubles) };
}
