import type { Catalog } from '../../catalog/catalog.ts';
import type { WantedTopology } from '../../catalog/topology.ts';
import { computeNodeId, type ComputeNodeId } from '../../../base/core/ids.ts';
import { applyTopology } from '../../../base/engines/postgres/topology.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';

/**
 * In ms; short, because jobs and failovers wait for it. A compute node that refuses connections gets the
 * topology later.
 */
const limits = { connectTimeoutMs: 2000, statementTimeoutMs: 10_000 };

/**
 * Sends a compute node the current topology of its cluster and records that the node has it. Can be repeated
 * and run in parallel: an older topology never replaces a newer one.
 */
export async function pushTopology(
  catalog: Catalog,
  id: ComputeNodeId,
  signal: AbortSignal,
  { isRoutine = false } = {},
): Promise<void> {
  const { database, topologies } = catalog;
  const { topology, at, access, status } = await database.read((sql) => topologies.wanted(sql, id), signal);
  // A job may be making the node anew. With its topology it would apply DDL before it has its roles.
  if (isRoutine && status === 'manual_stop') return;
  const generation = await access.postgres(at, signal, (session) => applyTopology(session, topology), limits);
  await noteGeneration(catalog, topology, { generation, signal });
}

/**
 * Like `pushTopology`, with a topology that was just read. The session must be a superuser's, in database
 * `postgres`.
 */
export async function pushTopologyIn(
  session: SqlSession,
  catalog: Catalog,
  { topology }: WantedTopology,
  signal: AbortSignal,
): Promise<void> {
  const generation = await applyTopology(session, topology);
  await noteGeneration(catalog, topology, { generation, signal });
}

/** `generation`: the version of the topology that the compute node has now. */
function noteGeneration(
  { database, topologies }: Catalog,
  topology: WantedTopology['topology'],
  { generation, signal }: { readonly generation: number; readonly signal: AbortSignal },
): Promise<void> {
  return database.write(async (sql) => {
    const id = computeNodeId(topology.comp_id);
    if (generation === topology.generation) await topologies.recordApplied(sql, id, generation);
    else await topologies.passGeneration(sql, topology.cluster_id, generation);
  }, signal);
}
