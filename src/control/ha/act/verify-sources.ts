import type { ShardRecord } from '../../catalog/shard-records.ts';
import { verifySource } from '../../../base/engines/mysql/replication/channel.ts';
import { verifyDonors } from '../../../base/engines/mysql/replication/group.ts';

/**
 * Lets the nodes of a shard verify the servers from which they replicate, as far as these have certificates. One node
 * after the other, because a replica acknowledges nothing while it connects again.
 */
export async function verifySources(
  { cluster, nodes, access }: ShardRecord,
  signal: AbortSignal,
): Promise<void> {
  const account = access.account('replication');
  for (const node of nodes.filter(({ status }) => status === 'active')) {
    await access.mysql(node, signal, (session) =>
      cluster.haMode === 'mgr' ? verifyDonors(session, account, nodes) : verifySource(session, account),
    );
  }
}
