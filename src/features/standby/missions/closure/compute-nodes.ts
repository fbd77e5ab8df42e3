import { withDeadline } from '../../../../base/core/abort.ts';
import type { ClusterId, ComputeNodeId } from '../../../../base/core/ids.ts';
import { sleep, within } from '../../../../base/core/timing.ts';
import { applyTopology } from '../../../../base/engines/postgres/topology.ts';
import { numberOf, type SqlSession } from '../../../../base/engines/sql.ts';
import type { Scope } from '../pair/sides.ts';
import { reconnectPoolers } from './poolers.ts';

/** In ms; writes may be waiting. The shards refuse a compute node that takes longer. */
const patienceMs = 600;
const deadlineMs = 10_000;
const pollMs = 3;

/** Fails on a compute node with an extension before 1.8. */
async function awaitCommits(session: SqlSession, signal: AbortSignal): Promise<void> {
  for (;;) {
    const [row] = await session.rows('SELECT commits FROM kluster.closure()');
    if (row === undefined || numberOf(row, 'commits') === 0) return;
    await sleep(pollMs, signal);
  }
}

async function tell(scope: Scope, id: ComputeNodeId): Promise<void> {
  const { catalog } = scope.services;
  const { signal } = scope;
  const { topology, at, access } = await catalog.database.read(
    (sql) => catalog.topologies.wanted(sql, id),
    signal,
  );
  await access.postgres(at, signal, async (session) => {
    await applyTopology(session, topology);
    if (topology.closure !== undefined) await awaitCommits(session, signal);
  });
  await reconnectPoolers(scope, topology.cluster_id, id);
}

/**
 * Tells the compute nodes whether their cluster is closed, and waits for the commits that had begun before. `ComputeWatch`
 * repeats this for those that fail, and records what they have.
 */
export async function tellComputeNodes({ services, signal }: Scope, cluster: ClusterId): Promise<void> {
  const { database, topologies } = services.catalog;
  const comps = await database.read((sql) => topologies.states(sql, cluster), signal);
  const awaited = comps.flatMap(({ id, status }) => {
    const told = Promise.allSettled([
      withDeadline(deadlineMs, signal, (bounded) => tell({ services, signal: bounded }, id)),
    ]);
    return status === 'active' ? [told] : [];
  });
  await within(patienceMs, Promise.all(awaited));
}
