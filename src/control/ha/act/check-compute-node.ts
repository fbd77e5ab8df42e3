import type { Catalog } from '../../catalog/catalog.ts';
import type { WantedTopology } from '../../catalog/topology.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { ComputeNodeId } from '../../../base/core/ids.ts';
import { readShardIdentity } from '../../../base/engines/postgres/shards.ts';
import type { TopologyShard } from '../../../base/engines/postgres/topology.ts';
import { numberOf, type SqlSession } from '../../../base/engines/sql.ts';
import { EngineSqlError } from '../../../base/engines/sql-error.ts';
import { pushTopology } from './push-topology.ts';

const timeouts = { connectTimeoutMs: 2000, statementTimeoutMs: 5000 };

interface Failure {
  readonly shard: TopologyShard;
  readonly reason: string;
}

/**
 * Makes an inactive compute node active, after checks: it must know the newest topology, and must read every
 * shard whose primary the manager can read. Can be repeated.
 * @throws EngineSqlError when it does not answer; KlusterError engine_sql naming each shard that only this
 * compute node cannot read
 */
export async function checkComputeNode(
  catalog: Catalog,
  id: ComputeNodeId,
  signal: AbortSignal,
  { isRoutine = false } = {},
): Promise<void> {
  const { database, topologies } = catalog;
  await pushTopology(catalog, id, signal, { isRoutine });
  const wanted = await database.read((sql) => topologies.wanted(sql, id), signal);
  const failures = await Promise.all(wanted.topology.shards.map((shard) => readShard(wanted, shard, signal)));
  const own: string[] = [];
  for (const { shard, reason } of failures.flat()) {
    if (await isHealthy(catalog, { ...wanted.topology, shard }, signal)) own.push(`${shard.name}: ${reason}`);
  }
  if (own.length > 0) {
    throw new KlusterError('engine_sql', `${wanted.topology.comp_name} cannot read ${own.join('; ')}`);
  }
  if (wanted.status !== 'inactive') return;
  await database.write((sql) => topologies.recordServing(sql, id, wanted.topology.generation), signal);
}

/** Uses one session per shard, so that a shard that does not answer does not block the others. */
async function readShard(
  { topology, at, access }: WantedTopology,
  shard: TopologyShard,
  signal: AbortSignal,
): Promise<readonly Failure[]> {
  const read = async (session: SqlSession): Promise<readonly Failure[]> => {
    try {
      const identity = await readShardIdentity(session, shard.name);
      if (identity?.clusterName === topology.cluster_name && identity.shardName === shard.name) return [];
      const found = identity === null ? 'nothing' : `${identity.clusterName}/${identity.shardName}`;
      return [{ shard, reason: `it finds ${found} there` }];
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof EngineSqlError)) throw error;
      return [{ shard, reason: errorText(error) }];
    }
  };
  return access.postgres(at, signal, read, timeouts);
}

/** Whether the manager can read from a primary that the compute node could not read. */
async function isHealthy(
  catalog: Catalog,
  { cluster_id: cluster, cluster_name: clusterName, shard }: WantedShard,
  signal: AbortSignal,
): Promise<boolean> {
  const primary = shard.nodes.find((node) => node.primary);
  if (primary === undefined) return false;
  const access = await catalog.nodeAccess(cluster, signal);
  const at = { hostaddr: primary.host, port: primary.port };
  const count = (session: SqlSession) =>
    session.rows(
      'SELECT COUNT(*) AS found FROM kunlun_sysdb.cluster_info WHERE cluster_name = ? AND shard_name = ?',
      [clusterName, shard.name],
    );
  try {
    const [row] = await access.mysql(at, signal, count, timeouts);
    return row !== undefined && numberOf(row, 'found') === 1;
  } catch (error) {
    signal.throwIfAborted();
    if (error instanceof EngineSqlError) return false;
    throw error;
  }
}

type WantedShard = Pick<WantedTopology['topology'], 'cluster_id' | 'cluster_name'> & {
  readonly shard: TopologyShard;
};
