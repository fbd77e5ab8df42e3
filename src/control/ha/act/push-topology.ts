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
  const wanted = await topologyToSend(catalog, id, signal, isRoutine);
  if (wanted === null) return;
  await wanted.access.postgres(
    wanted.at,
    signal,
    (session) => pushTopologyIn(session, catalog, wanted, signal),
    limits,
  );
}

/** Null if the compute node must be left alone. */
export async function topologyToSend(
  catalog: Catalog,
  id: ComputeNodeId,
  signal: AbortSignal,
  isRoutine: boolean,
): Promise<WantedTopology | null> {
  if (!isRoutine) return catalog.database.read((sql) => catalog.topologies.wanted(sql, id), signal);
  const wanted = await catalog.rememberedTopologies.get(id, signal);
  // A job may be making the node anew. With its topology it would apply DDL before it has its roles.
  return wanted.status === 'manual_stop' ? null : wanted;
}

/**
 * Like `pushTopology`, with a topology that was just read. The session must be a superuser's, in database
 * `postgres`.
 */
export async function pushTopologyIn(
  session: SqlSession,
  catalog: Catalog,
  { topology, isApplied }: WantedTopology,
  signal: AbortSignal,
): Promise<void> {
  const generation = await applyTopology(session, topology);
  if (isApplied && generation === topology.generation) return;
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
