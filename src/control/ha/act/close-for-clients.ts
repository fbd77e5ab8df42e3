import type { ShardRecord } from '../../catalog/shard-records.ts';
import type { StorageNode } from '../../../base/core/model.ts';
import {
  closeForWrites,
  isSuperReadOnly,
  letGroupOpenPrimaries,
  makeClientsReadOnly,
} from '../../../base/engines/mysql/replication/read-only.ts';
import { endClients } from '../../../base/engines/mysql/session/clients.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';

const limits = { connectTimeoutMs: 2000, statementTimeoutMs: 5000 };

/**
 * Makes the primary of a shard in a closed cluster refuse compute nodes and applications. They are disconnected, because a
 * read-only server still commits an XA branch that has begun before.
 */
export function closeForClients(
  { cluster, access }: Pick<ShardRecord, 'cluster' | 'access'>,
  primary: StorageNode,
  signal: AbortSignal,
): Promise<void> {
  const close = async (opened: readonly PromiseSettledResult<SqlSession>[]): Promise<void> => {
    const [closing, control] = [sessionOf(opened[0]), sessionOf(opened[1])];
    try {
      if (cluster.haMode === 'mgr' && !(await isSuperReadOnly(control)))
        await letGroupOpenPrimaries(control, false);
    } finally {
      await closeForWrites({ closing, control }, access.serviceUsers, makeClientsReadOnly);
      await endClients(control, { spare: access.serviceUsers }, signal);
    }
  };
  return access.mysqlEach([primary, primary], signal, close, limits);
}

function sessionOf(opened: PromiseSettledResult<SqlSession> | undefined): SqlSession {
  if (opened?.status === 'fulfilled') return opened.value;
  throw opened?.reason;
}
