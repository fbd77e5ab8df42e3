import type { Catalog } from '../../catalog/catalog.ts';
import type { Sql } from '../../catalog/database/sql.ts';
import type { ShardRecord } from '../../catalog/shard-records.ts';
import { violationsError, type Violation } from '../../../base/core/errors/kluster-error.ts';
import {
  clusterId,
  metadataClusterId,
  metadataShardId,
  shardId,
  type ShardId,
} from '../../../base/core/ids.ts';
import { colonAddress, sameAddress, type HostPort } from '../../../base/core/model.ts';
import { shownValue } from '../../../base/core/parameters/parse.ts';
import { defineMission, type AnyMission } from '../../jobs/mission.ts';
import type { StepContext } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { chooseSource } from '../nodes/clone-source.ts';
import { notAReplica, readShard, type ShardNow } from '../nodes/shard-now.ts';
import { rebuildNodeAttachment } from './attachment.ts';
import { backupViolations, oldDataPlace } from './old-data-place.ts';
import {
  defaultReplicaDelay,
  rebuildNodeExample,
  rebuildNodeParas,
  type RebuildNodeParas,
} from './parameters.ts';
import { rebuildNodePlan, type RebuildNodeSteps } from './plan.ts';
import { rebuildNodePrepared, type RebuildingNode, type RebuildNodePrepared } from './prepared.ts';
import { parasViolation } from '../../../base/core/parameters/violation.ts';

export const rebuildNode = (steps: RebuildNodeSteps): AnyMission<Services> =>
  defineMission<Services>()({
    jobType: 'rebuild_node',
    aliases: [],
    touches: 'named clusters',
    summary: 'Replace the data of replicas by a copy of another node',
    paras: rebuildNodeParas,
    prepared: rebuildNodePrepared,
    example: rebuildNodeExample,
    doneText: 'OK',
    priority: 'repair',
    async admit(services, paras) {
      const { catalog } = services;
      const violations = await catalog.database.read(async (sql) => [
        ...(await findViolations(services, sql, paras)),
        ...(await backupViolations(catalog, sql, paras)),
      ]);
      const [first, ...rest] = violations;
      return first === undefined
        ? { admitted: true, locks: [`cluster:${String(paras.cluster_id)}`] }
        : { admitted: false, violations: [first, ...rest] };
    },
    prepare: prepareRebuild,
    plan: (paras, prepared) => rebuildNodePlan(paras, prepared, steps),
    attachment: rebuildNodeAttachment,
    attachmentIsWhole: true,
  });

async function findViolations(
  { catalog }: Services,
  sql: Sql,
  paras: RebuildNodeParas,
): Promise<readonly Violation[]> {
  if (paras.cluster_id === metadataClusterId) return metadataViolations(catalog, paras);
  const shard = await catalog.shards.find(sql, wantedShard(paras));
  if ((await catalog.clusters.find(sql, clusterId(paras.cluster_id))) === undefined) {
    return [parasViolation('cluster_id', paras.cluster_id, 'must be the id of a cluster', 70_025)];
  }
  if (shard === undefined || shard.clusterId !== paras.cluster_id) {
    const rule = `must be the id of a shard of cluster ${String(paras.cluster_id)}`;
    return [parasViolation('shard_id', paras.shard_id, rule, 70_024)];
  }
  const nodes = await catalog.storageNodes.list(sql, { shardId: shard.id });
  return rebuiltViolations(paras, { shard, nodes });
}

function rebuiltViolations(
  paras: RebuildNodeParas,
  there: Pick<ShardRecord, 'shard' | 'nodes'>,
): readonly Violation[] {
  if (paras.rb_nodes.length > 0)
    return paras.rb_nodes.flatMap((_, index) => nodeViolations(paras, index, there));
  return [{ field: 'paras.rb_nodes', value: '[]', rule: 'must name at least one node', code: 70_036 }];
}

/** The metadata cluster has only one shard, which need not be named. */
function wantedShard({ cluster_id: cluster, shard_id: shard }: RebuildNodeParas): ShardId {
  if (shard !== undefined) return shardId(shard);
  if (cluster === metadataClusterId) return metadataShardId;
  const rule = 'this parameter is required';
  throw violationsError([{ field: 'paras.shard_id', value: undefined, rule, code: 70_024 }]);
}

async function metadataViolations(
  { shardRecords }: Catalog,
  paras: RebuildNodeParas,
): Promise<readonly Violation[]> {
  const record = await shardRecords.find(wantedShard(paras), new AbortController().signal);
  if (record?.cluster.id === metadataClusterId) return rebuiltViolations(paras, record);
  const rule = 'must be -1 or absent, of a metadata cluster with replicas (add_nodes gives it some)';
  return [parasViolation('shard_id', paras.shard_id, rule, 70_024)];
}

function nodeViolations(
  { rb_nodes: all }: RebuildNodeParas,
  index: number,
  { shard, nodes }: Pick<ShardRecord, 'shard' | 'nodes'>,
): readonly Violation[] {
  const given = all[index];
  if (given === undefined) return [];
  const field = `paras.rb_nodes[${String(index)}]`;
  const same = (other: HostPort): boolean => sameAddress(other, given);
  const violation = (rule: string, code: number): Violation => ({
    field,
    value: shownValue(colonAddress(given)),
    rule,
    code,
  });
  const found: Violation[] = [];
  const node = nodes.find(same);
  if (node === undefined) found.push(violation(`must be a node of ${shard.name}`, 70_041));
  else if (node.memberState === 'source') {
    found.push(
      violation(
        `must be a replica, but is the primary of ${shard.name}: move it first with manual_switch`,
        70_041,
      ),
    );
  }
  if (all.findIndex(same) < index) found.push(violation('must not be given twice', 70_036));
  return found;
}

async function prepareRebuild(
  context: StepContext<Services>,
  paras: RebuildNodeParas,
): Promise<RebuildNodePrepared> {
  const { services, signal } = context;
  const now = await readShard(services, wantedShard(paras), signal);
  const found: RebuildingNode[] = [];
  for (const given of paras.rb_nodes) {
    const backup = await oldDataPlace(context, paras, given);
    found.push({ ...rebuilding(now, given), ...(backup !== undefined && { backup }) });
  }
  // Checked before anything is changed; the copy chooses its source again.
  await chooseSource(
    now,
    {
      except: paras.rb_nodes,
      allowPrimary: paras.allow_pull_from_master ?? false,
      maximumDelay: paras.allow_replica_delay ?? defaultReplicaDelay,
    },
    signal,
  );
  const spare = spareNodes(now);
  if (spare < 1) {
    await context.note(
      `commits on ${now.shard.name} wait while a node is rebuilt, because they need all replicas (fullsync_level ${String(now.shard.fullsyncLevel)})`,
    );
  }
  return {
    clusterId: now.cluster.id,
    shardId: now.shard.id,
    shardName: now.shard.name,
    waves: rebuildWaves(found, spare).map((wave) => [...wave]),
  };
}

/** Number of replicas that may be missing at the same time. */
function spareNodes({ cluster, shard, nodes }: ShardNow): number {
  const replicas = nodes.length - 1;
  return cluster.haMode === 'mgr' ? Math.floor(replicas / 2) : replicas - shard.fullsyncLevel;
}

function rebuilding(now: ShardNow, given: RebuildNodeParas['rb_nodes'][number]): RebuildingNode {
  const node = now.nodes.find((node) => sameAddress(node, given));
  if (node === undefined || node.id === now.primary.id) throw notAReplica(now, colonAddress(given));
  const { id: nodeId, instanceId, hostaddr, port, agentPort, status: formerStatus } = node;
  return { nodeId, instanceId, hostaddr, port, agentPort, formerStatus, limit: given.pv_limit ?? 0 };
}

/**
 * Splits the nodes into waves. The first wave is one node, which copies from an active node. The later waves
 * have as many nodes as the shard can spare.
 * @param spare number of replicas that may be missing while enough remain to acknowledge commits or to elect
 * a primary
 */
function rebuildWaves<Node>(nodes: readonly Node[], spare: number): readonly (readonly Node[])[] {
  const [first, ...others] = nodes;
  if (first === undefined) return [];
  const size = Math.max(1, spare);
  const waves: (readonly Node[])[] = [[first]];
  for (let start = 0; start < others.length; start += size) waves.push(others.slice(start, start + size));
  return waves;
}
