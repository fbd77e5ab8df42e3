import type { ShardRecord } from '../../catalog/shard-records.ts';
import {
  keepApplicationAccount,
  keepProxyAccount,
} from '../../../base/engines/mysql/accounts/application-account.ts';
import { keepProxyDirectory } from '../../../base/engines/mysql/proxy-directory.ts';
import { isSuperReadOnly } from '../../../base/engines/mysql/replication/read-only.ts';

/**
 * Keeps in a shard what its proxies need: the list of its servers, the account of the proxies, and the account
 * of the application. Proxies find a new primary without this, so no failover waits for it.
 * @returns false while no primary accepts writes
 */
export async function serveProxies(
  { nodes, access }: Pick<ShardRecord, 'nodes' | 'access'>,
  signal: AbortSignal,
): Promise<boolean> {
  const primary = nodes.find(({ memberState }) => memberState === 'source');
  if (primary === undefined) return false;
  return access.mysql(primary, signal, async (session) => {
    if (await isSuperReadOnly(session)) return false;
    await keepProxyDirectory(session, { members: nodes, primary });
    await keepProxyAccount(session, access.account('proxy'));
    await keepApplicationAccount(session, access.account('application'));
    return true;
  });
}
