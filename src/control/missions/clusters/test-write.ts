import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress, type HaMode, type HostPort } from '../../../base/core/model.ts';
import { executedGtids, waitForGtids } from '../../../base/engines/mysql/replication/gtid.ts';
import { recordIdentity } from '../../../base/engines/mysql/shard-identity.ts';
import { numericStatus } from '../../../base/engines/mysql/session/status.ts';
import { numberOf } from '../../../base/engines/sql.ts';
import type { FreshShard } from './shard-replication.ts';

const applyWaitSeconds = 30;

/**
 * Checks the replication: writes the shard's identity on its primary and reads it on every other node. With
 * rbr, replicas must also have acknowledged the write. Can be repeated.
 */
export async function testReplicatedWrite(
  shard: FreshShard,
  identity: { readonly clusterName: string; readonly haMode: HaMode },
  signal: AbortSignal,
): Promise<void> {
  const [primary, ...replicas] = shard.members;
  const gtids = await shard.access.mysql(primary, signal, async (session) => {
    await recordIdentity(session, { clusterName: identity.clusterName, shardName: shard.name });
    if (identity.haMode === 'rbr' && (await numericStatus(session, 'Rpl_semi_sync_source_yes_tx')) === 0) {
      throw new KlusterError(
        'storage_install_failed',
        `${shard.name}: no replica has acknowledged a write on ${colonAddress(primary)}`,
      );
    }
    return executedGtids(session);
  });
  await Promise.all(replicas.map((replica) => testReplica(shard, replica, gtids, signal)));
}

async function testReplica(
  shard: FreshShard,
  replica: HostPort,
  gtids: string,
  signal: AbortSignal,
): Promise<void> {
  await shard.access.mysql(replica, signal, async (session) => {
    const applied = await waitForGtids(session, gtids, applyWaitSeconds);
    const [row] = await session.rows(
      'SELECT COUNT(*) AS found FROM kunlun_sysdb.cluster_info WHERE shard_name = ?',
      [shard.name],
    );
    if (!applied || row === undefined || numberOf(row, 'found') !== 1) {
      throw new KlusterError(
        'storage_install_failed',
        `${shard.name}: a write on the primary has not reached ${colonAddress(replica)} within ${String(applyWaitSeconds)} s`,
      );
    }
  });
}
