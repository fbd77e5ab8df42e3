import type { NodeAccess } from '../../catalog/node-access.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { ComputeNode, Shard } from '../../../base/core/model.ts';
import { readStorageRoute } from '../../../base/engines/postgres/shards.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import type { RouteObservation } from './shard-observation.ts';

interface RouteContext {
  readonly shard: Shard;
  readonly comps: readonly ComputeNode[];
  readonly access: NodeAccess;
}

const limits = { connectTimeoutMs: 1000, statementTimeoutMs: 2000 };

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
        const read = (session: SqlSession) => readStorageRoute(session, shard.name);
        const route = await access.postgres(comp, signal, read, limits);
        return [{ comp, route }];
      } catch (error) {
        signal.throwIfAborted();
        if (error instanceof KlusterError) return [];
        throw error;
      }
    }),
  );
  return routes.flat();
}
