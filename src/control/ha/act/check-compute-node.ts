import { eachAtOnce } from '../../../base/core/worker-pool.ts';
import type { Catalog } from '../../catalog/catalog.ts';
import type { WantedTopology } from '../../catalog/topology.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { ComputeNodeId } from '../../../base/core/ids.ts';
import { readShardIdentity } from '../../../base/engines/postgres/shards.ts';
import type { TopologyShard } from '../../../base/engines/postgres/topology.ts';
import { numberOf, type SqlSession } from '../../../base/engines/sql.ts';
import { EngineSqlError } from '../../../base/engines/sql-error.ts';
import { pushTopologyIn, topologyToSend } from './push-topology.ts';

const timeouts = { connectTimeoutMs: 2000, statementTimeoutMs: 5000 };

/** Well below `internalComputeConnections`. Several, so that shards which do not answer delay the others less. */
const mostSessions = 4;
const shardsPerSession = 4;
/** In ms; no further shard is tried after this time, because each silent one takes a timeout. */
const patienceMs = 20_000;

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
  const wanted = await topologyToSend(catalog, id, signal, isRoutine);
  if (wanted === null) return;
  const failures = await readShards(catalog, wanted, signal);
  const judged = failures.map(async ({ shard, reason }) =>
    (await isHealthy(wanted, shard, signal)) ? [`${shard.name}: ${reason}`] : [],
  );
  const own = (await Promise.all(judged)).flat();
  if (own.length > 0) {
    throw new KlusterError('engine_sql', `${wanted.topology.comp_name} cannot read ${own.join('; ')}`);
  }
  if (wanted.status !== 'inactive') return;
  await database.write((sql) => topologies.recordServing(sql, id, wanted.topology.generation), signal);
}

/** Sends the topology first. The sessions are new ones, so that they prove the logins too. */
async function readShards(
  catalog: Catalog,
  wanted: WantedTopology,
  signal: AbortSignal,
): Promise<readonly Failure[]> {
  const { topology, at, access } = wanted;
  const left = [...topology.shards];
  const failures: Failure[] = [];
  const deadline = performance.now() + patienceMs;
  let pushed: Promise<void> | undefined;
  const readUntilFailure = async (session: SqlSession): Promise<void> => {
    await (pushed ??= pushTopologyIn(session, catalog, wanted, signal));
    for (let shard = left.shift(); shard !== undefined; shard = left.shift()) {
      const reason = await whyUnreadable(session, topology.cluster_name, shard);
      if (reason === null) continue;
      failures.push({ shard, reason });
      // A timeout has closed the session.
      return;
    }
  };
  const sessions = Math.min(mostSessions, Math.ceil(left.length / shardsPerSession) || 1);
  await eachAtOnce(Array.from({ length: sessions }), sessions, async () => {
    do await access.postgres(at, signal, readUntilFailure, timeouts);
    while (left.length > 0 && performance.now() < deadline);
  });
  signal.throwIfAborted();
  return failures;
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
