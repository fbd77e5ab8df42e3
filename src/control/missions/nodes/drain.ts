import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../base/core/gtid-set.ts';
import { colonAddress, type HostPort, sameAddress, type StorageNode } from '../../../base/core/model.ts';
import { until } from '../../../base/core/timing.ts';
import { readChannel, stopChannel } from '../../../base/engines/mysql/replication/channel.ts';
import { executedGtids } from '../../../base/engines/mysql/replication/gtid.ts';
import { groupMembers, leaveGroup, ownGroupState } from '../../../base/engines/mysql/replication/group.ts';
import { requireApart } from './apart.ts';
import { answerOf, transactionsOf, untilHeldByOthers } from './held-by-others.ts';
import { type ShardNow } from './shard-now.ts';

/** In ms; a lost member is expelled after the failure detector's 5 s. */
const expelWaitMs = 60_000;

/**
 * Removes a replica from the replication of its shard for good. When this function returns, a failover no
 * longer needs the node.
 *
 * - rbr: the node may be the only replica that acknowledged a write. So it stops receiving first. Then as
 *   many other replicas as a commit needs acknowledgements must have all transactions of the node and of the
 *   primary.
 * - mgr: the node leaves the group; the other members have all its transactions.
 *
 * @throws KlusterError step_deadline, storage_node_unsuited
 */
export async function drain(now: ShardNow, node: StorageNode, signal: AbortSignal): Promise<void> {
  if (now.cluster.haMode === 'mgr') await leave(now, node, signal);
  else await handOver(now, node, signal);
}

async function handOver(now: ShardNow, node: StorageNode, signal: AbortSignal): Promise<void> {
  const { primary, shard, nodes } = now;
  const own = await stopReceiving(now, node, signal);
  if (own === null) await requireApart(now, node, signal);
  const wanted = await now.access.mysql(primary, signal, async (session) =>
    GtidSet.parse(await executedGtids(session)).union(own ?? GtidSet.empty),
  );
  // The metadata server may lose its only replica again. In other shards this is refused earlier.
  const others = nodes.filter(({ id }) => id !== node.id && id !== primary.id).length;
  const needed = Math.min(shard.fullsyncLevel, others);
  await untilHeldByOthers(now, { node, wanted, needed }, signal);
}

/**
 * Stops the receiver and returns all executed and received transactions; null if the node does not answer.
 */
async function stopReceiving(now: ShardNow, node: HostPort, signal: AbortSignal): Promise<GtidSet | null> {
  return answerOf(signal, () =>
    now.access.mysql(node, signal, async (session) => {
      if ((await readChannel(session)) !== null) await stopChannel(session);
      return transactionsOf(session);
    }),
  );
}

async function leave(now: ShardNow, node: StorageNode, signal: AbortSignal): Promise<void> {
  const known = await now.access.mysql(now.primary, signal, groupMembers);
  if (known.some((member) => member.primary && sameAddress(member, node))) {
    throw new KlusterError('storage_node_unsuited', `${colonAddress(node)} is the primary of its group`);
  }
  await answerOf(signal, () =>
    now.access.mysql(node, signal, async (session) => {
      if ((await ownGroupState(session)) !== 'OFFLINE') await leaveGroup(session);
    }),
  );
  await until(
    signal,
    expelWaitMs,
    `the group of ${now.shard.name} to remove ${colonAddress(node)}`,
    async () => {
      const members = await now.access.mysql(now.primary, signal, groupMembers);
      return members.some((member) => sameAddress(member, node)) ? 'it is still a member' : true;
    },
  );
}
