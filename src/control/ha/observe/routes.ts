import { isDeadlineError, withDeadline } from '../../../base/core/abort.ts';
import { readStorageRoutes } from '../../../base/engines/postgres/shards.ts';
import type { NodeAccess } from '../../catalog/node-access.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { type ComputeNode, type Shard, type HostPort, colonAddress } from '../../../base/core/model.ts';
import type { RouteObservation } from './shard-observation.ts';

interface RouteContext {
  readonly shard: Shard;
  readonly comps: readonly ComputeNode[];
  readonly access: NodeAccess;
}

const limits = { connectTimeoutMs: 1000, statementTimeoutMs: 2000 };

type Routes = ReadonlyMap<string, HostPort | null>;

/** The running read of each compute node, by its address, and the one that waits for it. */
const reads = new Map<string, { readonly result: Promise<Routes>; next?: Promise<Routes> }>();

/**
 * The checks of all shards share one session, because each report about a compute node starts them together. No answer is older
 * than its question.
 */
function sharedRead(comp: ComputeNode, access: NodeAccess): Promise<Routes> {
  const key = colonAddress(comp);
  const running = reads.get(key);
  // After a failure there is no second read: a failover must not wait twice for a silent compute node.
  if (running !== undefined) return (running.next ??= running.result.then(() => sharedRead(comp, access)));
  const result = access
    .postgres(comp, new AbortController().signal, readStorageRoutes, limits)
    .finally(() => reads.delete(key));
  reads.set(key, { result });
  return result;
}

const routesOf = (comp: ComputeNode, access: NodeAccess, signal: AbortSignal): Promise<Routes> =>
  withDeadline(limits.connectTimeoutMs + limits.statementTimeoutMs, signal, () => sharedRead(comp, access));

/**
 * Reads the route of every active compute node. A node that does not answer in time is asked again at the
 * next check.
 */
export async function observeRoutes(
  { shard, comps, access }: RouteContext,
  signal: AbortSignal,
): Promise<readonly RouteObservation[]> {
  const serving = comps.filter((comp) => comp.status === 'active');
  const routes = await Promise.all(
    serving.map(async (comp): Promise<readonly RouteObservation[]> => {
      try {
        const route = (await routesOf(comp, access, signal)).get(shard.name) ?? null;
        return [{ comp, route }];
      } catch (error) {
        signal.throwIfAborted();
        if (error instanceof KlusterError || isDeadlineError(error)) return [];
        throw error;
      }
    }),
  );
  return routes.flat();
}
