import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { metadataShardId } from '../../../../base/core/ids.ts';
import { colonAddress, type StorageNode } from '../../../../base/core/model.ts';
import { until } from '../../../../base/core/timing.ts';
import { executedGtids, waitForGtids } from '../../../../base/engines/mysql/replication/gtid.ts';
import { EngineSqlError } from '../../../../base/engines/sql-error.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { readShard, type ShardNow } from '../../../../control/missions/nodes/shard-now.ts';

/** In ms; enough for a replica that is just restarting. */
const patienceMs = 15_000;

/**
 * Replicas get new passwords by replication. A replica that applies nothing would stop the job after its point of no
 * return, with half of the secrets replaced.
 * @throws KlusterError nodes_away
 */
export async function requireMetadataReplicas({ services, signal }: Context): Promise<void> {
  if ((await services.catalog.metadataCluster.read(signal)) === undefined) return;
  const now = await readShard(services, metadataShardId, signal);
  const executed = await now.access.mysql(now.primary, signal, executedGtids);
  for (const node of now.nodes.filter(({ id }) => id !== now.primary.id)) {
    const goal = `the metadata server ${colonAddress(node)} to replicate`;
    try {
      await until(signal, patienceMs, goal, () => hasApplied(now, node, executed, signal));
    } catch (error) {
      if (signal.aborted || !(error instanceof KlusterError) || error.kind !== 'step_deadline') throw error;
      throw new KlusterError('nodes_away', `no secret was replaced; ${error.message}`);
    }
  }
}

/** True, or the reason why not. */
async function hasApplied(
  { access }: ShardNow,
  node: StorageNode,
  gtids: string,
  signal: AbortSignal,
): Promise<true | string> {
  try {
    const isApplied = await access.mysql(node, signal, (session) => waitForGtids(session, gtids, 1));
    return isApplied || 'it has not applied the transactions of its primary';
  } catch (error) {
    if (!(error instanceof EngineSqlError)) throw error;
    return errorText(error);
  }
}
