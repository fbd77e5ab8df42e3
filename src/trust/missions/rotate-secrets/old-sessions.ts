import type { MetadataAccounts } from '../../../catalog/nodes/metadata-cluster.ts';
import { metadataShardId } from '../../../core/ids.ts';
import type { HostPort } from '../../../core/model.ts';
import { sleep } from '../../../core/timing.ts';
import { disconnectOlder } from '../../../engines/mysql/session/clients.ts';
import { withMysql } from '../../../engines/mysql/session/connection.ts';
import { executedGtids } from '../../../engines/mysql/replication/gtid.ts';
import type { SqlSession } from '../../../engines/sql.ts';
import type { Context } from '../../../missions/clusters/orders.ts';
import { readShard } from '../../../missions/nodes/shard-now.ts';
import { logInAnew, requireEnded } from '../rotate-passwords/end-old.ts';

/** In ms; transactions of managers are shorter. */
const transactionMs = 500;

/**
 * Ends the sessions with the metadata servers that somebody has opened with an old password: they stay open when the password
 * ends. The sessions of managers and replicas look the same, so these connect again before.
 */
export async function endOldSessions(
  context: Context,
  primary: HostPort,
  { management, monitor, replication }: Pick<MetadataAccounts, 'management'> & Partial<MetadataAccounts>,
): Promise<void> {
  const { services, signal } = context;
  const users = [management, monitor, replication].flatMap((account) => account?.user ?? []);
  const on = <T>(node: HostPort, work: (session: SqlSession) => Promise<T>): Promise<T> =>
    withMysql({ ...node, ...management }, signal, work);
  const shard = replication && (await readShard(services, metadataShardId, signal));
  const replicas = shard?.nodes.filter(({ id }) => id !== shard.primary.id) ?? [];

  const executed = await on(primary, async (session) => {
    // One after the other, because a replica acknowledges nothing while it connects again.
    if (shard !== undefined) for (const replica of replicas) await logInAnew(context, shard, replica);
    services.catalog.database.logInAs(management);
    await sleep(transactionMs, signal);
    await disconnectOlder(session, users);
    return executedGtids(session);
  });
  for (const replica of replicas) {
    await on(replica, async (session) => {
      await requireEnded(session, replica, executed);
      await sleep(transactionMs, signal);
      await disconnectOlder(session, users);
    });
  }
}
