import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { shardId } from '../../../../base/core/ids.ts';
import { colonAddress, type HostPort } from '../../../../base/core/model.ts';
import { until } from '../../../../base/core/timing.ts';
import { logInToSourceAs, readChannel } from '../../../../base/engines/mysql/replication/channel.ts';
import { logInToDonorsAs } from '../../../../base/engines/mysql/replication/group.ts';
import { executedGtids, waitForGtids } from '../../../../base/engines/mysql/replication/gtid.ts';
import { endOldPassword } from '../../../../base/engines/mysql/password-change.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { restartRetry } from '../../../../control/missions/nodes/instances.ts';
import { readShard, type ShardNow } from '../../../../control/missions/nodes/shard-now.ts';
import { accountsOf, storagePurposes } from './accounts.ts';
import type { RotatePasswordsPrepared } from './parameters.ts';

const connectMs = 30_000;
const applySeconds = 30;

/** Ends the old passwords of a shard after its replicas use the new one. */
export function endOnShard(
  prepared: RotatePasswordsPrepared,
  shard: RotatePasswordsPrepared['shards'][number],
): Step<Services> {
  return {
    kind: 'step',
    key: shard.name,
    title: `end the old passwords of ${shard.name}`,
    deadlineMs: 150_000,
    retry: restartRetry,
    async run(context) {
      const { services, signal } = context;
      const now = await readShard(services, shardId(shard.id), signal);
      // One after the other, because a replica acknowledges nothing while it connects again.
      for (const node of now.nodes) await logInAnew(context, now, node);
      const accounts = await accountsOf(context, prepared, 'next');
      const ended = await now.access.mysql(now.primary, signal, async (session) => {
        for (const purpose of storagePurposes) await endOldPassword(session, accounts[purpose]);
        return executedGtids(session);
      });
      for (const node of now.nodes)
        await now.access.mysql(node, signal, (session) => requireEnded(session, node, ended));
      return null;
    },
  };
}

/**
 * A replica accepts the old passwords until it has applied their end.
 * @throws KlusterError step_deadline
 */
export async function requireEnded(session: SqlSession, node: HostPort, gtids: string): Promise<void> {
  if (await waitForGtids(session, gtids, applySeconds)) return;
  throw new KlusterError(
    'step_deadline',
    `${colonAddress(node)} still accepts the old passwords: it has not applied their end within ${String(applySeconds)} s`,
  );
}

/** Lets a replica log in to its source with the present password. */
export async function logInAnew(
  { signal }: Context,
  { access, cluster }: ShardNow,
  node: ShardNow['nodes'][number],
): Promise<void> {
  const account = access.account('replication');
  await access.mysql(node, signal, async (session) => {
    if (cluster.haMode === 'mgr') return logInToDonorsAs(session, account);
    const at = colonAddress(node);
    await until(signal, connectMs, `${at} to apply changes`, async () =>
      (await logInToSourceAs(session, account)) ? true : 'its applier does not run',
    );
    await until(signal, connectMs, `${at} to connect to its source`, async () => {
      const channel = await readChannel(session);
      return channel === null || channel.receiverRunning || (channel.error ?? 'it has no connection');
    });
  });
}
