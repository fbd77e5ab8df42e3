import { KlusterError, type Violation } from '../../../base/core/errors/kluster-error.ts';
import { clusterId, metadataClusterId, metadataShardId, shardId } from '../../../base/core/ids.ts';
import {
  isInUse,
  sameAddress,
  underscoreAddress,
  type Cluster,
  type Shard,
  type StorageNode,
} from '../../../base/core/model.ts';
import type { Removal } from '../../catalog/waiting-removals.ts';
import { chooseSuccessor } from '../../ha/act/choose-successor.ts';
import { readShardContext } from '../../ha/act/shard-context.ts';
import { observeNode } from '../../ha/observe/observe-node.ts';
import type { Services } from '../../jobs/services.ts';
import type { ManualSwitchParas, ManualSwitchPrepared } from './parameters.ts';
import { parasViolation } from '../../../base/core/parameters/violation.ts';

interface SwitchRequest {
  readonly cluster: Cluster;
  readonly shard: Shard;
  readonly master: StorageNode;
  readonly assigned: StorageNode | null;
}

/** Reads the objects that the request names from the catalog, or returns the violated rules. */
export async function readRequest(
  { catalog }: Services,
  paras: ManualSwitchParas,
  signal?: AbortSignal,
): Promise<SwitchRequest | readonly [Violation, ...Violation[]]> {
  if (paras.cluster_id === metadataClusterId) return metadataRequest(catalog, paras, signal);
  return catalog.database.read(async (sql) => {
    const cluster = await catalog.clusters.find(sql, clusterId(paras.cluster_id));
    if (cluster === undefined) {
      return [parasViolation('cluster_id', paras.cluster_id, 'must be the id of a cluster', 70_503)];
    }
    if (cluster.haMode === 'no_rep') {
      const rule = `must be a cluster with replicas: ${cluster.name} has ha_mode no_rep`;
      return [parasViolation('cluster_id', paras.cluster_id, rule, 70_514)];
    }
    if (paras.shard_id === undefined)
      return [parasViolation('shard_id', undefined, 'this parameter is required', 70_024)];
    const shard = await catalog.shards.find(sql, shardId(paras.shard_id));
    if (shard?.clusterId !== cluster.id) {
      return [
        parasViolation('shard_id', paras.shard_id, `must be the id of a shard of ${cluster.name}`, 70_027),
      ];
    }
    const nodes = await catalog.storageNodes.list(sql, { shardId: shard.id });
    return namedNodes(paras, { cluster, shard, nodes });
  }, signal);
}

async function metadataRequest(
  { shardRecords }: Services['catalog'],
  paras: ManualSwitchParas,
  signal: AbortSignal = new AbortController().signal,
): Promise<SwitchRequest | readonly [Violation, ...Violation[]]> {
  const record = await shardRecords.find(metadataShardId, signal);
  if (record === undefined || record.nodes.length < 2) {
    const rule = 'must be a cluster with replicas: the metadata server has none (add_nodes gives it some)';
    return [parasViolation('cluster_id', paras.cluster_id, rule, 70_514)];
  }
  if (paras.shard_id !== undefined && paras.shard_id !== metadataShardId)
    return [parasViolation('shard_id', paras.shard_id, 'must be -1 or absent', 70_027)];
  return namedNodes(paras, record);
}

function namedNodes(
  { master_hostaddr: masterText, assign_hostaddr: assignText }: ManualSwitchParas,
  {
    cluster,
    shard,
    nodes,
  }: Pick<SwitchRequest, 'cluster' | 'shard'> & { readonly nodes: readonly StorageNode[] },
): SwitchRequest | readonly [Violation, ...Violation[]] {
  const find = (text: string): StorageNode | undefined =>
    nodes.find((node) => underscoreAddress(node) === text);
  const all = nodes.map((node) => underscoreAddress(node)).join(', ');
  const master = find(masterText);
  if (master === undefined) {
    return [parasViolation('master_hostaddr', masterText, `must be a node of ${shard.name}: ${all}`, 70_030)];
  }
  if (master.memberState !== 'source') {
    const source = nodes.find(({ memberState }) => memberState === 'source');
    const rule = `must be the primary of ${shard.name}: ${source === undefined ? 'it has none' : underscoreAddress(source)}`;
    return [parasViolation('master_hostaddr', masterText, rule, 70_033)];
  }
  if (assignText === undefined) return { cluster, shard, master, assigned: null };
  const assigned = find(assignText);
  if (assigned === undefined) {
    return [parasViolation('assign_hostaddr', assignText, `must be a node of ${shard.name}: ${all}`, 70_032)];
  }
  if (assigned.memberState !== 'replica') {
    const rule = `must be a replica of ${shard.name}; this node is already the primary`;
    return [parasViolation('assign_hostaddr', assignText, rule, 70_034)];
  }
  return { cluster, shard, master, assigned };
}

/** The same check when the job has its locks. If something has changed, the job fails with the reason. */
export async function requireRequest(
  services: Services,
  paras: ManualSwitchParas,
  signal: AbortSignal,
): Promise<SwitchRequest> {
  const request = await readRequest(services, paras, signal);
  if ('shard' in request) return request;
  const [{ rule, field, code }] = request;
  throw new KlusterError('switchover_refused', `${field} ${rule}, and no longer is`, { code });
}

/**
 * Asks all nodes of the shard and chooses the next primary.
 * @throws KlusterError switchover_refused
 */
export async function chooseTarget(
  services: Services,
  { shard, cluster, master, assigned }: SwitchRequest,
  signal: AbortSignal,
  removals: readonly Removal[] = [],
): Promise<ManualSwitchPrepared> {
  if (master.status === 'creating')
    throw new KlusterError(
      'switchover_refused',
      `${shard.name} is out of service until its data are replaced`,
    );
  const context = await readShardContext(services.catalog, shard.id, signal);
  const serving = context.nodes.filter(isInUse);
  const observe = (node: StorageNode) =>
    observeNode(context.access, node, { ...cluster, isPlanned: true }, signal);
  const [primary, ...others] = await Promise.all([
    observe(master),
    ...serving.filter(({ id }) => id !== master.id).map(observe),
  ]);
  const target = chooseSuccessor(
    {
      haMode: cluster.haMode,
      fullsyncLevel: shard.fullsyncLevel,
      primary,
      others,
      isOnline: ({ hostaddr }) => services.liveness.isOnline(hostaddr),
      versionOf: (node) => services.liveness.instance(node)?.engineVersion,
      removerOf: (node) => removals.find((removal) => sameAddress(removal, node))?.job,
    },
    assigned,
  );
  const place = ({ id, hostaddr, port }: StorageNode) => ({ id, hostaddr, port });
  return { shardId: shardId(shard.id), shardName: shard.name, old: place(master), target: place(target) };
}
