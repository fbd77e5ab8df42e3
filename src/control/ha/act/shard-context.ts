import type { Catalog } from '../../catalog/catalog.ts';
import type { ShardLedger } from '../../catalog/shard-ledger.ts';
import type { ShardRecord } from '../../catalog/shard-records.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { ShardId } from '../../../base/core/ids.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';

/** A shard whose primary will be moved. */
export interface ShardContext extends ShardRecord {
  readonly catalog: Catalog;
  readonly ledger: ShardLedger;
}

/** @throws KlusterError switchover_refused when the shard no longer exists */
export async function readShardContext(
  catalog: Catalog,
  id: ShardId,
  signal: AbortSignal,
): Promise<ShardContext> {
  const record = await catalog.shardRecords.find(id, signal);
  if (record !== undefined)
    return { ...record, catalog, ledger: catalog.shardRecords.ledgerOf(record.shard) };
  throw new KlusterError('switchover_refused', `there is no shard ${String(id)}`, {
    code: 70_027,
  });
}

/**
 * A session without which a switchover cannot continue.
 * @throws KlusterError switchover_refused
 */
export function sessionOf(outcome: PromiseSettledResult<SqlSession> | undefined): SqlSession {
  if (outcome?.status === 'fulfilled') return outcome.value;
  throw new KlusterError(
    'switchover_refused',
    `a node cannot be connected to: ${outcome === undefined ? 'no session' : errorText(outcome.reason)}`,
    { code: 70_021, cause: outcome?.reason },
  );
}
