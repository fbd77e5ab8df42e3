import { shownTables } from '../../core/table-name.ts';
import { KlusterError } from '../../../core/errors/kluster-error.ts';
import { clusterId } from '../../../core/ids.ts';
import { EngineSqlError } from '../../../engines/sql-error.ts';
import type { Context } from '../../../missions/clusters/orders.ts';
import { onCompute, servingComputeNode } from './compute-session.ts';
import type { LogicalRestorePrepared, RestoredItem } from './prepared.ts';
import { tablesOf } from './restored-tables.ts';

type Asking = Pick<Context, 'services' | 'signal'>;

/**
 * Refuses a restore in which no table could be stored. If only some tables exist, the others are restored.
 * @throws KlusterError restored_table_exists
 */
export async function requireFreeNames(asking: Asking, prepared: LogicalRestorePrepared): Promise<void> {
  const items = prepared.moments.flatMap((moment) => moment.items);
  for (const item of items) if (!(await isTaken(asking, prepared, item))) return;
  const names = items.map(({ to }) => shownTables(to)).join(', ');
  throw new KlusterError(
    'restored_table_exists',
    `${names} exists already in cluster ${String(prepared.target)}`,
  );
}

async function isTaken(
  asking: Asking,
  { target }: LogicalRestorePrepared,
  { to }: RestoredItem,
): Promise<boolean> {
  if (to.table === null) return false;
  try {
    const comp = await servingComputeNode(asking, clusterId(target));
    return (await onCompute(asking, comp, to.database, (session) => tablesOf(session, to))).length > 0;
  } catch (error) {
    // The job waits for the compute node, and reports a database that does not exist.
    if (error instanceof EngineSqlError) return false;
    throw error;
  }
}
