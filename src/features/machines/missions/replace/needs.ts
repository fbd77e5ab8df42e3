import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { metadataClusterId } from '../../../../base/core/ids.ts';
import type { Cluster, ComputeNode, StorageNode } from '../../../../base/core/model.ts';
import { metadataDemand } from '../../../../control/missions/add-nodes/metadata-sizing.ts';
import { whyIrreplaceableIfAlive } from '../../../../control/missions/clusters/local-data.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { unfinishedJobs } from '../../../../control/catalog/inspection.ts';
import { largestGroup } from '../../../../control/missions/add-nodes/prepare.ts';
import { isPaired } from '../../../../control/missions/clusters/await-standby.ts';
import { wantedMysqlProxy } from '../../../../control/missions/clusters/proxy-settings.ts';
import { findWholeCluster, type WholeCluster } from '../../../../control/missions/clusters/whole-cluster.ts';
import { shardDataMb } from '../../../../control/missions/nodes/disk-use.ts';
import { answerOf } from '../../../../control/missions/nodes/held-by-others.ts';
import { shardArchitecture, shardVersion } from '../../../../control/missions/nodes/node-versions.ts';
import { readShard } from '../../../../control/missions/nodes/shard-now.ts';
import { nodeSizing, type NodeSizing } from '../../../../control/missions/placing/sizing.ts';
import type { Need } from './room.ts';

export type Scope = Pick<Context, 'services' | 'signal'>;
export type SurveyScope = Scope & Pick<Context, 'note'>;

const limits = { connectTimeoutMs: 3000 };

const refusal = (why: string): KlusterError => new KlusterError('replacement_refused', why);

export async function wholeOf(
  { services: { catalog }, signal }: Scope,
  id: Cluster['id'],
): Promise<WholeCluster> {
  const codes = { unknown: 0, withoutMemo: 0 };
  const whole = await catalog.database.read((sql) => findWholeCluster(catalog, sql, id, codes), signal);
  if ('rule' in whole) throw refusal('its cluster is not complete');
  return whole;
}

const sizingOf = ({ settings, comps }: WholeCluster, dataMb = 0): NodeSizing =>
  nodeSizing({ ...settings, comps: comps.length, dataMb });

/** Jobs that end soon, or that this one starts itself. */
const shortJobs = new Set(['add_comps', 'delete_comp', 'delete_node', 'manual_switch', 'control_instance']);

/** @throws KlusterError replacement_refused if the jobs for compute nodes could not end, or would lose data */
export async function computeNeed(
  scope: Scope,
  comp: ComputeNode,
  mayWait: boolean,
): Promise<Omit<Need, 'peers'>> {
  const { services, signal } = scope;
  const whole = await wholeOf(scope, comp.clusterId);
  for (const { id, name } of whole.shards) {
    const last = services.shards.lastDiagnosis(id);
    if (last !== null && last.primary !== null && last.answers.get(last.primary) === false)
      throw refusal(`${name} of its cluster must work first: ${last.reason}`);
  }
  const jobs = mayWait ? [] : await services.catalog.database.read(unfinishedJobs, signal);
  const lock = `cluster:${String(comp.clusterId)}`;
  const holder = jobs.find(({ jobType, locks }) => locks.includes(lock) && !shortJobs.has(jobType));
  if (holder !== undefined) throw refusal(`it waits for job ${String(holder.id)} (${holder.jobType})`);
  const loss = await whyIrreplaceableIfAlive(scope, comp);
  if (loss !== null) throw refusal(loss);
  return { machineType: 'computer', demand: sizingOf(whole).compute };
}

/** What `add_shards` or `delete_shard` would refuse only after other changes. */
async function requireMovable(scope: Scope, { cluster, settings }: WholeCluster): Promise<void> {
  const { database, imports } = scope.services.catalog;
  const why = 'it has no replica, so its tables must move to a new shard, which';
  if (wantedMysqlProxy(settings) !== undefined)
    throw refusal(`${why} a cluster with MySQL proxies cannot have`);
  if (await isPaired(scope, cluster.id))
    throw refusal(`${why} this job does not do in a primary or standby cluster`);
  await database.read((sql) => imports.requireNone(sql, cluster.id), scope.signal);
}

/** @throws KlusterError replacement_refused if there is nothing to copy */
export async function storageNeed(scope: SurveyScope, node: StorageNode): Promise<Omit<Need, 'peers'>> {
  const { services, signal } = scope;
  const { cluster, access, primary, nodes } = await readShard(services, node.shardId, signal);
  const whole = cluster.id === metadataClusterId ? null : await wholeOf(scope, cluster.id);
  if (whole !== null && cluster.haMode === 'no_rep') await requireMovable(scope, whole);
  if (cluster.haMode === 'mgr' && nodes.length >= largestGroup)
    throw refusal('its group can have no further member: delete one first');
  const answer = await answerOf(signal, () =>
    access.mysql(primary, signal, (session) => session.query('SELECT 1'), limits),
  );
  if (answer === null && cluster.haMode === 'no_rep')
    throw refusal(
      'it does not answer, and has no replica: start the machine, or restore a backup of the cluster',
    );
  if (answer === null) {
    const why = services.shards.lastDiagnosis(node.shardId)?.reason ?? 'its primary does not answer';
    throw refusal(`the shard must fail over first: ${why}`);
  }
  const dataMb = await shardDataMb(scope, node.shardId);
  const { memoryMb, diskMb } = whole === null ? metadataDemand(dataMb) : sizingOf(whole, dataMb).storage;
  return {
    machineType: 'storage',
    demand: { memoryMb, diskMb },
    version: await shardVersion(scope, node.shardId),
    architecture: await shardArchitecture(scope, node.shardId),
  };
}
