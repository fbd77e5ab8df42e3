import type { ClusterId } from '../../../../base/core/ids.ts';
import { disconnectOlder } from '../../../../base/engines/mysql/session/clients.ts';
import { answerOf } from '../../../../control/missions/nodes/held-by-others.ts';
import { readShard, type ShardNow } from '../../../../control/missions/nodes/shard-now.ts';
import { pairLogin, pairUser } from '../../../../base/core/pairs/pair-account.ts';
import { keepPairAccount, removePairAccount } from '../../engines/mysql/pair-account.ts';
import { keysOf, type Scope } from '../pair/sides.ts';

/** Lets the peer read this shard. Can be repeated. */
export async function givePairAccount(scope: Scope, { cluster, access, primary }: ShardNow): Promise<void> {
  const login = pairLogin((await keysOf(scope, cluster.id)).secret);
  await access.mysql(primary, scope.signal, (session) => keepPairAccount(session, login));
}

/** Takes the shards of a cluster away from its peer. Can be repeated. */
export async function dropPairAccount({ services, signal }: Scope, cluster: ClusterId): Promise<void> {
  const { database, shards } = services.catalog;
  for (const { id } of await database.read((sql) => shards.list(sql, cluster), signal)) {
    const { access, primary, nodes } = await readShard(services, id, signal);
    await access.mysql(primary, signal, removePairAccount);
    // The sessions of a dropped account go on, and would still get the binary log.
    await Promise.all(
      nodes.map((node) =>
        answerOf(signal, () => access.mysql(node, signal, (session) => disconnectOlder(session, [pairUser]))),
      ),
    );
  }
}
