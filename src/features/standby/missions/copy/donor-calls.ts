import Type from 'typebox';
import { dataBytes, redoBytes } from '../../../../base/engines/mysql/copies/data-copies.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { shardId } from '../../../../base/core/ids.ts';
import { executedGtids, waitForGtids } from '../../../../base/engines/mysql/replication/gtid.ts';
import { serverVersion } from '../../../../base/engines/mysql/server-version.ts';
import { chooseDonor as chooseNode } from '../../../../control/missions/nodes/clone-source.ts';
import { readShard, type ShardNow } from '../../../../control/missions/nodes/shard-now.ts';
import { Donor } from '../../core/copies.ts';
import { definePeerCall } from '../../../../base/core/pairs/peer.ts';
import { definePeerHandler, type CallScope } from '../pair/peer-handler.ts';
import { givePairAccount } from './pair-accounts.ts';

/** In seconds. A replica that is further behind is not cloned. */
const maximumDelay = 15;
const waitSeconds = 20;
const deadlineMs = 60_000;

/** Prepares a shard of the primary cluster for a clone, and chooses the server. */
export const chooseDonor = definePeerCall({
  name: 'choose-donor',
  change: null,
  request: Type.Object({ shard: Type.Integer() }),
  answer: Donor,
  deadlineMs,
});

/** Whether the shard has all transactions of a copy. A failover during the clone may have lost some. */
export const confirmCopy = definePeerCall({
  name: 'confirm-copy',
  change: null,
  request: Type.Object({ shard: Type.Integer(), gtids: Type.String() }),
  answer: Type.Boolean(),
  deadlineMs,
});

/** The secret of a pair opens no shard of another cluster. */
async function offeredShard({ services, signal, side }: CallScope, id: number): Promise<ShardNow> {
  const cluster = `cluster ${String(side.cluster)}`;
  if (
    side.role !== 'primary' ||
    side.state === 'deposed' ||
    side.state === 'returning' ||
    side.state === 'deleting'
  )
    throw new KlusterError(
      'pair_wrong_state',
      `${cluster} cannot be copied: it is ${side.role}, and ${side.state}`,
    );
  const { database, shards } = services.catalog;
  const own = await database.read((sql) => shards.list(sql, side.cluster), signal);
  if (own.some((shard) => shard.id === id)) return readShard(services, shardId(id), signal);
  throw new KlusterError('shard_not_found', `${cluster} has no shard ${String(id)}`);
}

export const chooseDonorHandler = definePeerHandler(chooseDonor, async (scope, { shard }) => {
  const { services, signal } = scope;
  const now = await offeredShard(scope, shard);
  const { access, primary } = now;
  await givePairAccount(scope, now);
  const withAccount = await access.mysql(primary, signal, executedGtids);
  const chosen = await chooseNode(now, { except: [], allowPrimary: true, maximumDelay }, signal);
  const hasAccount = await access.mysql(chosen, signal, (session) =>
    waitForGtids(session, withAccount, waitSeconds),
  );
  const { hostaddr, port } = hasAccount ? chosen : primary;
  return access.mysql({ hostaddr, port }, signal, async (session) => ({
    hostaddr,
    port,
    version: await serverVersion(session),
    bytes: (await dataBytes(session)) + (await redoBytes(session)),
    authority: services.certificates.authority.trusted,
  }));
});

export const confirmCopyHandler = definePeerHandler(confirmCopy, async (scope, { shard, gtids }) => {
  const { access, primary } = await offeredShard(scope, shard);
  return access.mysql(primary, scope.signal, (session) => waitForGtids(session, gtids, waitSeconds));
});
