import type { Catalog } from '../../catalog/catalog.ts';
import type { WantedTopology } from '../../catalog/topology.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { ComputeNodeId } from '../../../base/core/ids.ts';
import { tellReachedShards } from '../../../base/engines/postgres/health.ts';
import { readShardIdentity } from '../../../base/engines/postgres/shards.ts';
import type { TopologyShard } from '../../../base/engines/postgres/topology.ts';
import { numberOf, type SqlSession } from '../../../base/engines/sql.ts';
import { EngineSqlError } from '../../../base/engines/sql-error.ts';
import { pushTopologyIn, topologyToSend } from './push-topology.ts';
import { ownFailures, type ShardTrials } from './try-shards.ts';

const timeouts = { connectTimeoutMs: 2000, statementTimeoutMs: 5000 };

interface CheckOptions {
  readonly isRoutine?: boolean | undefined;
  /** Uses the first session of the check, because each login costs a process. */
  readonly inFirstSession?: (session: SqlSession) => Promise<void>;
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
  { isRoutine = false, inFirstSession }: CheckOptions = {},
): Promise<void> {
  const { database, topologies } = catalog;
  const wanted = await topologyToSend(catalog, id, signal, isRoutine);
  if (wanted === null) return;
  const failures = await ownFailures(
    wanted.topology.shards,
    trialsOf(catalog, wanted, signal, inFirstSession),
  );
  signal.throwIfAborted();
  const own = failures.map(({ shard, reason }) => `${shard.name}: ${reason}`);
  if (wanted.status === 'inactive') {
    const reached = own.length === 0 ? 'all' : 'not_all';
    await wanted.access.postgres(
      wanted.at,
      signal,
      (session) => tellReachedShards(session, reached),
      timeouts,
    );
  }
  if (own.length > 0) {
    throw new KlusterError('engine_sql', `${wanted.topology.comp_name} cannot read ${own.join('; ')}`);
  }
  if (wanted.status !== 'inactive') return;
  await database.write((sql) => topologies.recordServing(sql, id, wanted.topology.generation), signal);
}

/** Sends the topology first. The sessions are new ones, so that they prove the logins too. */
function trialsOf(
  catalog: Catalog,
  wanted: WantedTopology,
  signal: AbortSignal,
  inFirstSession: CheckOptions['inFirstSession'],
): ShardTrials<TopologyShard> {
  const { topology, at, access } = wanted;
  let pushed: Promise<void> | undefined;
  return {
    inSession: (work) =>
      access.postgres(
        at,
        signal,
        async (session) => {
          await (pushed ??= pushTopologyIn(session, catalog, wanted, signal).then(() =>
            inFirstSession?.(session),
          ));
          await work((shard) => whyUnreadable(session, topology.cluster_name, shard));
        },
        timeouts,
      ),
    isHealthy: (shard) => isHealthy(wanted, shard, signal),
  };
}

async function whyUnreadable(
  session: SqlSession,
  clusterName: string,
  { name }: TopologyShard,
): Promise<string | null> {
  try {
    const identity = await readShardIdentity(session, name);
    if (identity?.clusterName === clusterName && identity.shardName === name) return null;
    return `it finds ${identity === null ? 'nothing' : `${identity.clusterName}/${identity.shardName}`} there`;
  } catch (error) {
    if (!(error instanceof EngineSqlError)) throw error;
    return errorText(error);
  }
}

/** Whether the manager can read from a primary that the compute node could not read. */
async function isHealthy(
  { topology, access }: WantedTopology,
  shard: TopologyShard,
  signal: AbortSignal,
): Promise<boolean> {
  const primary = shard.nodes.find((node) => node.primary);
  if (primary === undefined) return false;
  const at = { hostaddr: primary.host, port: primary.port };
  const count = (session: SqlSession) =>
    session.rows(
      'SELECT COUNT(*) AS found FROM kunlun_sysdb.cluster_info WHERE cluster_name = ? AND shard_name = ?',
      [topology.cluster_name, shard.name],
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
