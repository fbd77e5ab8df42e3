/**
 * PgBouncer tells each new client the parameters of its first connection to the compute node, also `in_hot_standby`. Clients choose
 * a cluster by this value, so the pooler must connect again when its cluster has been opened or closed.
 */
import Type from 'typebox';
import type { ClusterId, ComputeNodeId } from '../../../../base/core/ids.ts';
import { isClosed, isInUse, type ProxyNode } from '../../../../base/core/model.ts';
import { defineSideNote, type Side } from '../../../../base/core/pairs/side.ts';
import { readNote, writeNote, type Scope } from '../pair/sides.ts';

async function poolersOf(
  { services: { catalog }, signal }: Scope,
  cluster: ClusterId,
): Promise<readonly ProxyNode[]> {
  const all = await catalog.database.peek((sql) => catalog.proxies.list(sql, cluster), signal);
  return all.filter((proxy) => proxy.protocol === 'postgres' && isInUse(proxy));
}

const reconnect = ({ services, signal }: Scope, pooler: ProxyNode): Promise<void> =>
  services.agents.of(pooler).reconnect(pooler.instanceId, { signal });

export async function reconnectPoolers(scope: Scope, cluster: ClusterId, comp: ComputeNodeId): Promise<void> {
  for (const pooler of await poolersOf(scope, cluster))
    if (pooler.compId === comp) await reconnect(scope, pooler);
}

/** By the instance of a pooler: whether its compute node was closed when it connected again. */
const poolersNote = defineSideNote('poolers', Type.Record(Type.String(), Type.Boolean()));

/** For compute nodes that have got their topology late. */
export async function keepPoolers(scope: Scope, { cluster }: Pick<Side, 'cluster'>): Promise<void> {
  const { catalog, liveness } = scope.services;
  const poolers = await poolersOf(scope, cluster);
  if (poolers.length === 0) return;
  const { closed, comps } = await catalog.database.read(
    async (sql) => ({
      closed: isClosed((await catalog.clusters.find(sql, cluster)) ?? {}),
      comps: await catalog.topologies.states(sql, cluster),
    }),
    scope.signal,
  );
  const told = { ...(await readNote(scope, cluster, poolersNote)) };
  for (const pooler of poolers) {
    const knows = comps.some(({ id, isBehind }) => id === pooler.compId && !isBehind);
    if (!knows || told[pooler.instanceId] === closed || liveness.isSilent(pooler.hostaddr)) continue;
    await reconnect(scope, pooler);
    told[pooler.instanceId] = closed;
    await writeNote(scope, cluster, poolersNote, told);
  }
}
