import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { ClusterId } from '../../../base/core/ids.ts';
import { colonAddress, isInUse, type ProxyNode } from '../../../base/core/model.ts';
import type { Context } from '../clusters/orders.ts';

/** What happens to the pooler of a compute node that restarts or stops. */

export async function poolersOf(
  { services, signal }: Context,
  cluster: ClusterId,
  comp: number,
): Promise<readonly ProxyNode[]> {
  const { database, proxies } = services.catalog;
  const all = await database.read((sql) => proxies.list(sql, cluster), signal);
  return all.filter((proxy) => proxy.compId === comp && proxy.protocol === 'postgres' && isInUse(proxy));
}

/** A pooler that fails here does not stop the job. Its agent lets the clients go on by itself after some time. */
export async function holdClients(
  context: Context,
  poolers: readonly ProxyNode[],
  isHeld: boolean,
): Promise<void> {
  const { services, signal } = context;
  for (const pooler of poolers.filter(({ status }) => status === 'active')) {
    try {
      await services.agents.of(pooler).holdClients(pooler.instanceId, isHeld, { signal });
    } catch (error) {
      if (!(error instanceof KlusterError) || signal.aborted) throw error;
      // The next attempt of the step lets them go on.
      if (!isHeld && error.kind === 'agent_unreachable') throw error;
      const what = isHeld ? 'hold its clients' : 'let its clients go on';
      await context.note(`the pooler ${colonAddress(pooler)} could not ${what}: ${errorText(error)}`);
    }
  }
}

/**
 * A pooler without its compute node would let clients wait, and drivers try their next address only if its port is closed. It is
 * recorded as `inactive`: unlike one that the operator has stopped, it starts again with its compute node.
 */
export async function stopPoolers(
  { services, signal }: Context,
  poolers: readonly ProxyNode[],
): Promise<void> {
  const { database, proxies } = services.catalog;
  for (const pooler of poolers) {
    await database.write((sql) => proxies.setStatus(sql, pooler, 'inactive'), signal);
    await services.agents.of(pooler).stop(pooler.instanceId, 'fast', { signal });
  }
}

/** Starts those that were stopped with their compute node. */
export async function resumePoolers(context: Context, cluster: ClusterId, comp: number): Promise<void> {
  const { services, signal } = context;
  const { database, proxies } = services.catalog;
  for (const pooler of await poolersOf(context, cluster, comp)) {
    if (pooler.status !== 'inactive') continue;
    try {
      await services.agents.of(pooler).start(pooler.instanceId, { signal });
    } catch (error) {
      if (!(error instanceof KlusterError) || error.kind === 'agent_unreachable' || signal.aborted)
        throw error;
      // The compute node serves without it. Recorded as active, it raises an alarm.
      await context.note(`the pooler ${colonAddress(pooler)} could not start: ${errorText(error)}`);
    }
    await database.write((sql) => proxies.setStatus(sql, pooler, 'active'), signal);
  }
}
