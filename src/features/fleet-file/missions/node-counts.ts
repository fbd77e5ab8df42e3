import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { ClusterId } from '../../../base/core/ids.ts';
import { requestsWithAge } from '../../../control/catalog/jobs.ts';
import type { Scope } from '../../../control/missions/shapes/read-variables.ts';
import type { FleetChange } from './parameters.ts';

const countingJobs = [
  'replace_machine',
  'add_nodes',
  'add_comps',
  'add_shards',
  'split_shard',
  'delete_node',
  'delete_comp',
  'delete_shard',
];

/**
 * A replacement adds a node before it deletes one. If a file removed this extra node too, one would be missing.
 * @throws KlusterError fleet_changed
 */
export async function requireSteadyCounts(
  { services, signal }: Scope,
  { count, clusterId, of }: FleetChange,
): Promise<void> {
  if (count === undefined || clusterId === undefined) return;
  await services.catalog.database.read(async (sql) => {
    for (const jobType of countingJobs) {
      const requests = await requestsWithAge(sql, jobType);
      if (requests.some(({ paras }) => Number(paras['cluster_id'] ?? clusterId) === clusterId))
        throw new KlusterError(
          'fleet_changed',
          `the nodes of ${of} cannot be counted until the job of the type ${jobType} has ended`,
        );
    }
  }, signal);
}

/**
 * Just before a change runs.
 * @throws KlusterError fleet_changed
 */
export async function requireCount(
  { services: { catalog }, signal }: Scope,
  cluster: ClusterId,
  { count, subject, shard = 0, of }: FleetChange,
): Promise<void> {
  const { length } = await catalog.database.read(async (sql): Promise<readonly unknown[]> => {
    if (subject === 'comps') return catalog.computeNodes.list(sql, { clusterId: cluster });
    const shards = await catalog.shards.listFull(sql, cluster);
    if (subject === 'shards') return shards;
    const nodes = await catalog.storageNodes.list(sql, { clusterId: cluster });
    return nodes.filter(({ shardId }) => shardId === shards[shard]?.id);
  }, signal);
  if (length !== count)
    throw new KlusterError(
      'fleet_changed',
      `${subject} of ${of} is ${String(length)} now, not ${String(count)}: another job has changed it`,
    );
}
