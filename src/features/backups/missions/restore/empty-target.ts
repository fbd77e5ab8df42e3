import { violationsError, type KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId } from '../../../../base/core/ids.ts';
import { readUserTables } from '../../../../base/engines/mysql/user-tables.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { readShard } from '../../../../control/missions/nodes/shard-now.ts';
import { restoreViolation } from './choose-backup.ts';
import type { RestorePrepared } from './prepared.ts';

/**
 * A restore replaces all data of its target.
 * @throws KlusterError invalid_parameters
 */
export async function requireEmptyTarget(
  { services, signal }: Context,
  target: RestorePrepared['target'],
): Promise<void> {
  const { database, shards, clusterLogs } = services.catalog;
  const notEmpty = (found: string): KlusterError =>
    violationsError([restoreViolation('dst_cluster_id', target.id, `must be an empty cluster: ${found}`)]);
  for (const { id, name } of await database.read((sql) => shards.list(sql, clusterId(target.id)), signal)) {
    const now = await readShard(services, id, signal);
    const [table] = await now.access.mysql(now.primary, signal, readUserTables);
    if (table !== undefined) throw notEmpty(`${name} has ${table.database}.${table.table}`);
  }
  if (await database.read((sql) => clusterLogs.hasDefinitions(sql, target.name), signal))
    throw notEmpty(`${target.name} has objects`);
}
