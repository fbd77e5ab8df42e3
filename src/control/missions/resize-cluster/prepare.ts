import type { ClusterId } from '../../../base/core/ids.ts';
import { sortedJson } from '../../../base/core/json.ts';
import {
  clientsOf,
  connectionsForFiles,
  leastMetadataConnections,
  metadataConnections,
  poolSize,
} from '../../../base/core/limits.ts';
import { colonAddress, type CpuLimit } from '../../../base/core/model.ts';
import { readMysqlSizes } from '../../../base/engines/mysql/variables/sizes.ts';
import { highestConnections } from '../../../base/engines/postgres/sizes.ts';
import { requireWholeCluster } from '../clusters/admit-change.ts';
import { sizeMemo, withClientLimits } from '../clusters/cluster-settings.ts';
import { neededByMetadata } from '../clusters/connection-limits.ts';
import type { Context } from '../clusters/orders.ts';
import { wantedMysqlProxy } from '../clusters/proxy-settings.ts';
import { sameLimit } from '../nodes/cpu-limit.ts';
import { instancePlaceOf } from '../nodes/removal.ts';
import { nodeSizing } from '../placing/sizing.ts';
import { restartedNodeOf } from '../restarts/restart.ts';
import { prepareComputeRestart, prepareShardRestart } from '../restarts/steps.ts';
import { machineReasons, openFilesReasons, refuseIfAny, storageReasons } from './checks.ts';
import { decideCompute, decideStorage, type Decision, type Goal } from './decide.ts';
import { shownValue } from './describe.ts';
import { aspectsOf, resizeRules, settingsAfter, type ResizeClusterParas } from './parameters.ts';
import {
  changedNodes,
  type ComputeChange,
  type NodeChange,
  type NodeRecord,
  type ResizePrepared,
} from './prepared.ts';
import {
  askAgent,
  surveyComputeNode,
  surveyShard,
  type SeenComputeNode,
  type SeenShard,
  type SeenStorageNode,
} from './survey.ts';

/** Compares the nodes with the wanted sizes, and checks that they can get them. */
export async function prepareResize(context: Context, paras: ResizeClusterParas): Promise<ResizePrepared> {
  const whole = await requireWholeCluster(context.services, resizeRules(paras), context.signal);
  const aspects = aspectsOf(paras);
  const { connections } = aspects;
  const storageNodes = connections !== null || aspects.bufferPool || aspects.storageCpu;
  const computeNodes = connections !== null || aspects.sharedBuffers || aspects.computeCpu;
  const seenShards: SeenShard[] = [];
  for (const shard of storageNodes ? whole.shards : []) seenShards.push(await surveyShard(context, shard));
  const seenComps = await Promise.all(
    (computeNodes ? whole.comps : []).map((comp) => surveyComputeNode(context, comp)),
  );
  // The servers also know limits that were set before the catalog recorded them.
  const before = computeNodes
    ? withClientLimits(whole.settings, seenComps.map(acceptedClients))
    : whole.settings;
  const after = settingsAfter(before, paras);
  const goal: Goal = {
    aspects,
    before: nodeSizing({ ...before, comps: whole.comps.length }),
    after: nodeSizing({ ...after, comps: whole.comps.length }),
    hasProxies: wantedMysqlProxy(before) !== undefined,
  };
  const reasons: string[] = [];
  const shards: ResizePrepared['shards'] = [];
  for (const seen of seenShards) shards.push(await shardChange(context, { goal, reasons }, seen));
  const prepared: ResizePrepared = {
    clusterId: whole.cluster.id,
    clusterName: whole.cluster.name,
    shards: shards.filter(({ nodes }) => nodes.length > 0),
    comps: await computeChanges(context, goal, seenComps),
    metadata:
      connections === null ? null : await metadataChange(context, { goal, reasons }, whole.cluster.id),
    records: {
      storage: seenShards.flatMap(({ nodes }) => nodes.map((seen) => storageRecord(goal, seen))),
      compute: seenComps.map((seen) => computeRecord(goal, seen)),
    },
    memo: sizeMemo(after),
  };
  refuseIfAny([...reasons, ...(await machineReasons(context, demandsOf(prepared)))]);
  if (changedNodes(prepared).length === 0 && prepared.metadata === null)
    await context.note('nothing changes: all nodes have this size already');
  return prepared;
}

const acceptedClients = (seen: SeenComputeNode): number => clientsOf(highestConnections(seen));

interface Deciding {
  readonly goal: Goal;
  /** Collects the reasons to refuse the job. */
  readonly reasons: string[];
}

async function nodeChange(
  context: Context,
  seen: SeenStorageNode | SeenComputeNode,
  { kept, ...change }: Decision,
  limit: CpuLimit | null,
): Promise<NodeChange> {
  const at = colonAddress(seen.node);
  for (const one of change.settings.filter(({ persisted }) => persisted !== null))
    await context.note(
      `${at} loses its own value of ${one.name} (${one.persisted ?? ''}), which would override the new one`,
    );
  for (const one of kept)
    await context.note(
      `${at} keeps its own value of ${one.name}, ${shownValue(one, one.from)}; ${shownValue(one, one.to)} would be enough`,
    );
  const cpu = sameLimit(seen.cpuLimit, limit) ? null : { before: seen.cpuLimit, after: limit };
  return { ...restartedNodeOf(seen.node), ...change, handsOver: false, cpu };
}

const isChanged = ({ size, settings, cpu }: NodeChange): boolean =>
  settings.length > 0 || cpu !== null || sortedJson(size.before) !== sortedJson(size.after);

async function shardChange(
  context: Context,
  { goal, reasons }: Deciding,
  { shard, nodes }: SeenShard,
): Promise<ResizePrepared['shards'][number]> {
  const changes: NodeChange[] = [];
  for (const seen of nodes) {
    const limit = goal.aspects.storageCpu ? (goal.after.storage.cpuLimit ?? null) : seen.cpuLimit;
    const change = await nodeChange(context, seen, decideStorage(seen, seen.pool, goal), limit);
    reasons.push(...storageReasons(seen, change));
    changes.push({ ...change, handsOver: change.restarts && nodes.length > 1 && seen === nodes.at(-1) });
  }
  if (changes.some(({ restarts }) => restarts)) await prepareShardRestart(context, shard.id);
  return { shardId: shard.id, name: shard.name, nodes: changes.filter(isChanged) };
}

async function computeChanges(
  context: Context,
  goal: Goal,
  comps: readonly SeenComputeNode[],
): Promise<ComputeChange[]> {
  const changes: ComputeChange[] = [];
  for (const seen of comps) {
    const limit = goal.aspects.computeCpu ? (goal.after.compute.cpuLimit ?? null) : seen.cpuLimit;
    const change = await nodeChange(context, seen, decideCompute(seen, goal), limit);
    const accepted =
      change.settings.find(({ name }) => name === 'max_connections')?.to ??
      seen.values.get('max_connections') ??
      0;
    if (seen.sessions > accepted)
      await context.note(
        `${seen.node.name} has ${String(seen.sessions)} sessions now, more than it will accept`,
      );
    const poolers =
      goal.aspects.connections === null ? [] : await poolerChanges(context, seen, poolSize(accepted));
    changes.push({ ...change, poolers });
  }
  if (changes.some(({ restarts }) => restarts))
    await prepareComputeRestart(
      context,
      comps.map(({ node }) => node),
    );
  return changes.filter((change) => isChanged(change) || change.poolers.length > 0);
}

async function poolerChanges(
  context: Context,
  { node }: SeenComputeNode,
  after: number,
): Promise<ComputeChange['poolers']> {
  const { database, proxies } = context.services.catalog;
  const changes: ComputeChange['poolers'] = [];
  for (const proxy of await database.read((sql) => proxies.list(sql, node.clusterId), context.signal)) {
    const before = proxy.compId === node.id ? (await askAgent(context, proxy)).size.poolSize : undefined;
    if (before !== undefined && before !== after) changes.push({ ...instancePlaceOf(proxy), before, after });
  }
  return changes;
}

async function metadataChange(
  context: Context,
  { goal, reasons }: Deciding,
  cluster: ClusterId,
): Promise<ResizePrepared['metadata']> {
  const { clients } = goal.after;
  const needed = await neededByMetadata(context, cluster, clients);
  if (needed <= leastMetadataConnections) return null;
  const sizes = await context.services.catalog.database.administer(readMysqlSizes, context.signal);
  if (clients > goal.before.clients)
    reasons.push(...openFilesReasons('the metadata server', sizes, metadataConnections(clients)));
  const from = sizes.values.get('max_connections') ?? 0;
  const to = Math.min(needed, connectionsForFiles(sizes.values.get('open_files_limit') ?? 0));
  return to > from ? { from, to, clients } : null;
}

function storageRecord({ aspects, before, after }: Goal, { node }: SeenStorageNode): NodeRecord {
  const { memoryMb, bufferPoolMb = 0, cpuLimit } = after.storage;
  return {
    nodeId: node.id,
    instanceId: node.instanceId,
    ...(aspects.bufferPool && {
      memoryMb: { before: before.storage.memoryMb, after: memoryMb },
      bufferPoolMb,
    }),
    ...(aspects.storageCpu && { cpuCores: cpuLimit?.cores ?? 0 }),
  };
}

function computeRecord({ aspects, before, after }: Goal, seen: SeenComputeNode): NodeRecord {
  const { memoryMb, maxConnections = 0, cpuLimit } = after.compute;
  return {
    nodeId: seen.node.id,
    instanceId: seen.node.instanceId,
    ...(aspects.sharedBuffers && { memoryMb: { before: before.compute.memoryMb, after: memoryMb } }),
    ...(aspects.connections === 'set' && { clients: clientsOf(maxConnections) }),
    ...(aspects.connections === 'repair' &&
      seen.persisted.has('max_connections') && { clients: acceptedClients(seen) }),
    ...(aspects.computeCpu && { cpuCores: cpuLimit?.cores ?? 0 }),
  };
}

function demandsOf(prepared: ResizePrepared) {
  const records = [...prepared.records.storage, ...prepared.records.compute];
  return changedNodes(prepared).map((change) => {
    const memory = records.find(({ instanceId }) => instanceId === change.instanceId)?.memoryMb;
    return { change, moreMb: memory === undefined ? 0 : memory.after - memory.before };
  });
}
