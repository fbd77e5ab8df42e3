import type { ShardRecord } from '../../../../control/catalog/shard-records.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { parseBranchName } from '../../../../base/core/global-transaction.ts';
import { numberOf, textOf, type SqlSession } from '../../../../base/engines/sql.ts';
import { branchPlace, endLeftBranch } from '../../../../control/ha/watch/branches.ts';
import { primaryOf } from '../closure/close.ts';
import type { Scope } from '../pair/sides.ts';

/** @throws KlusterError engine_sql if the server has `super_read_only`: it may be replaced, or lack transactions */
export async function openGtids(session: SqlSession): Promise<string> {
  const [row] = await session.rows(
    'SELECT @@GLOBAL.super_read_only AS is_closed, @@GLOBAL.gtid_executed AS gtids',
  );
  if (row !== undefined && numberOf(row, 'is_closed') === 0) return textOf(row, 'gtids');
  throw new KlusterError(
    'engine_sql',
    'the primary of a shard is read-only, as after a restart or in a failover',
  );
}

/**
 * For a shard whose clients cannot commit any more: ends the branches of compute nodes, as their commit log says.
 * @returns the names of other prepared transactions, which applications have made through a proxy
 */
export function endPreparedBranches(
  { services, signal }: Scope,
  record: ShardRecord,
): Promise<readonly string[]> {
  const place = branchPlace(record);
  return record.access.mysql(primaryOf(record), signal, async (session) => {
    const others: string[] = [];
    for (const row of await session.query('XA RECOVER')) {
      const name = textOf(row, 'data');
      const transaction = parseBranchName(name);
      if (transaction === undefined || place?.comps.has(transaction.compId) !== true) others.push(name);
      else await endLeftBranch(services.catalog, { session, place, name, transaction }, signal);
    }
    return others;
  });
}
