import Type from 'typebox';
import { Check } from 'typebox/value';
import type { Sql } from '../../catalog/database/sql.ts';
import { KlusterError, type Violation } from '../../../base/core/errors/kluster-error.ts';
import { clusterId } from '../../../base/core/ids.ts';
import type { JsonObject } from '../../../base/core/json.ts';
import type { Cluster } from '../../../base/core/model.ts';
import { identifier, text } from '../../../base/core/parameters/fields.ts';
import { shownValue } from '../../../base/core/parameters/parse.ts';
import { defineMission, type JobView } from '../../jobs/mission.ts';
import type { Services } from '../../jobs/services.ts';
import { hostList, jobPart } from '../attachment-parts.ts';
import { completenessRule } from '../clusters/in-the-making.ts';
import { instancePlaceOf } from '../nodes/removal.ts';
import { deleteClusterPlan, deleteClusterPrepared, type DeleteClusterPrepared } from './plan.ts';
import { parasViolation } from '../../../base/core/parameters/violation.ts';

/** `paras` of delete_cluster; either parameter identifies the cluster. */
const deleteClusterParas = Type.Object({
  cluster_id: Type.Optional(
    identifier({
      description: 'Id of the cluster.',
      codes: { invalid: 70_098 },
    }),
  ),
  cluster_name: Type.Optional(
    text({
      names: 'cluster',
      description: 'Generated name of the cluster, or its nick name if no other cluster has the same one.',
      maxLength: 120,
      codes: { invalid: 70_097 },
      example: 'cluster_1651903646_000001',
    }),
  ),
});

type DeleteClusterParas = Type.Static<typeof deleteClusterParas>;

export const deleteCluster = defineMission<Services>()({
  jobType: 'delete_cluster',
  aliases: [],
  touches: 'named clusters',
  summary: 'Delete a cluster with all its data',
  paras: deleteClusterParas,
  prepared: deleteClusterPrepared,
  example: { cluster_id: '1' },
  doneText: 'OK',
  async admit(services, paras) {
    const found = await services.catalog.database.read(async (sql) => {
      const cluster = await findCluster(services, sql, paras);
      if (!('rule' in cluster)) await requireUnbound(services, sql, cluster);
      return 'rule' in cluster ? cluster : ((await inTheMaking(sql, cluster, paras)) ?? cluster);
    });
    return 'rule' in found
      ? { admitted: false, violations: [found] }
      : { admitted: true, locks: [`cluster:${String(found.id)}`] };
  },
  prepare: ({ services, signal }, paras) =>
    services.catalog.database.read((sql) => readCluster(services, sql, paras), signal),
  plan: (_, prepared) => deleteClusterPlan(prepared),
  attachment: deleteClusterAttachment,
});

/** @throws KlusterError import_under_way, cluster_in_pair */
async function requireUnbound({ catalog }: Services, sql: Sql, { id }: Cluster): Promise<void> {
  // Nobody would watch its slot on the source, or open the source again.
  await catalog.imports.requireNone(sql, id);
  await catalog.sides.requireNone(sql, id);
}

/**
 * A cluster that is still being created cannot be deleted: `cancel` on its job is faster and removes
 * everything.
 */
async function inTheMaking(
  sql: Sql,
  cluster: Cluster,
  { cluster_id: id, cluster_name: name }: DeleteClusterParas,
): Promise<Violation | undefined> {
  const rule = await completenessRule(sql, cluster.name);
  if (rule === undefined) return undefined;
  return {
    field: id === undefined ? 'paras.cluster_name' : 'paras.cluster_id',
    value: shownValue(id ?? name),
    rule,
    code: id === undefined ? 70_097 : 70_098,
  };
}

async function findCluster(
  { catalog }: Services,
  sql: Sql,
  paras: DeleteClusterParas,
): Promise<Cluster | Violation> {
  const { cluster_id: id, cluster_name: name } = paras;
  if (id !== undefined) {
    const cluster = await catalog.clusters.find(sql, clusterId(id));
    return cluster ?? parasViolation('cluster_id', id, 'must be the id of a cluster', 70_098);
  }
  if (name === undefined) {
    return {
      field: 'paras.cluster_id',
      value: undefined,
      rule: 'cluster_id or cluster_name is required',
      code: 70_096,
    };
  }
  const violation = (rule: string): Violation => parasViolation('cluster_name', name, rule, 70_097);
  const [found, another] = await catalog.clusters.findCalled(sql, name);
  if (found === undefined) return violation('must be the name of a cluster');
  return another === undefined ? found : violation('several clusters have this nick name: give cluster_id');
}

async function readCluster(
  services: Services,
  sql: Sql,
  paras: DeleteClusterParas,
): Promise<DeleteClusterPrepared> {
  const { catalog } = services;
  const cluster = await findCluster(services, sql, paras);
  if ('rule' in cluster) {
    throw new KlusterError('cluster_not_found', 'the cluster was deleted while this job was waiting');
  }
  await requireUnbound(services, sql, cluster);
  const nodes = await catalog.storageNodes.list(sql, { clusterId: cluster.id });
  const comps = await catalog.computeNodes.list(sql, { clusterId: cluster.id });
  const proxies = await catalog.proxies.list(sql, cluster.id);
  const shards = await catalog.shards.list(sql, cluster.id);
  return {
    clusterId: cluster.id,
    clusterName: cluster.name,
    shards: shards.map((shard) => ({
      shardId: shard.id,
      name: shard.name,
      nodes: nodes.filter((node) => node.shardId === shard.id).map((node) => instancePlaceOf(node)),
    })),
    comps: comps.map((comp) => instancePlaceOf(comp)),
    proxies: proxies.map((proxy) => instancePlaceOf(proxy)),
  };
}

const isComputerStep = (path: string): boolean => path.startsWith('delete_cluster/instances/computers/');

/**
 * The keys of the sample in the API document, which consoles read too. There are no sub-jobs, so their ids
 * are the id of this job.
 */
function deleteClusterAttachment(job: JobView): JsonObject | null {
  const { prepared } = job;
  if (!Check(deleteClusterPrepared, prepared)) return null;
  const storage = jobPart(job, (path) => !isComputerStep(path));
  const computer = jobPart(job, isComputerStep);
  const id = String(job.id);
  const clusterId = String(prepared.clusterId);
  return {
    cluster_id: clusterId,
    cluster_name: prepared.clusterName,
    job_steps: 'shard,computer',
    shard_id: id,
    storage_state: storage.state,
    shard_step: [
      {
        cluster_id: clusterId,
        shard_ids: prepared.shards.map((shard) => `${String(shard.shardId)},`).join(''),
        storage_hosts: hostList(prepared.shards.flatMap((shard) => shard.nodes)),
        storage_id: id,
        storage_state: storage.state,
        rollback_flag: '1',
        error_code: storage.errorCode,
        error_info: storage.errorInfo,
      },
    ],
    computer_id: id,
    computer_state: computer.state,
    computer_step: [
      {
        cluster_id: clusterId,
        computer_hosts: hostList(prepared.comps),
        computer_id: id,
        computer_state: computer.state,
        rollback_flag: '1',
        error_code: computer.errorCode,
        error_info: computer.errorInfo,
      },
    ],
  };
}
