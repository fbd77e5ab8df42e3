import { GtidSet } from '../../../../base/core/gtid-set.ts';
import { colonAddress, isInUse, type StorageNode } from '../../../../base/core/model.ts';
import { until } from '../../../../base/core/timing.ts';
import { trackApplier } from '../../../../base/engines/mysql/replication/applier-progress.ts';
import { executedGtids, waitForGtids } from '../../../../base/engines/mysql/replication/gtid.ts';
import { isStuck } from '../../../../control/ha/diagnose/diagnose-replica.ts';
import { observeNode } from '../../../../control/ha/observe/observe-node.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import type { ShardNow } from '../../../../control/missions/nodes/shard-now.ts';

/** In ms without progress. */
const followMs = 3_600_000;
const roundSeconds = 5;

/**
 * Waits until the replicas have executed the transactions of the primary. Not for those that need a rebuild first, because the
 * rebuild may be waiting for this job.
 * @returns these nodes
 */
export async function awaitReplicas(
  { signal }: Pick<Context, 'signal'>,
  shard: ShardNow,
): Promise<readonly StorageNode[]> {
  const { nodes, primary, access } = shard;
  const executed = await access.mysql(primary, signal, executedGtids);
  const stuck: StorageNode[] = [];
  await Promise.all(
    nodes.filter(isInUse).map((node) =>
      access.mysql(node, signal, (session) => {
        const track = trackApplier(signal, GtidSet.parse(executed));
        return until(signal, followMs, `${colonAddress(node)} to catch up`, async () => {
          await track(session);
          if (await waitForGtids(session, executed, roundSeconds)) return true;
          if (!(await needsRebuild(shard, node, signal))) return 'it is too far behind its primary';
          stuck.push(node);
          return true;
        });
      }),
    ),
  );
  return stuck;
}

async function needsRebuild(
  { primary, access, cluster }: ShardNow,
  node: StorageNode,
  signal: AbortSignal,
): Promise<boolean> {
  const asking = { haMode: cluster.haMode, isPlanned: true };
  const { answer } = await observeNode(access, node, asking, signal);
  // Afterwards, so that it includes everything that the replica has received.
  const { answer: ofPrimary } = await observeNode(access, primary, asking, signal);
  return (
    answer !== null && ofPrimary !== null && isStuck({ node, answer }, { node: primary, answer: ofPrimary })
  );
}
