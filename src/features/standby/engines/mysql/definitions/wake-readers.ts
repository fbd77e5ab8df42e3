import { interrupt } from '../../../../../base/engines/mysql/session/clients.ts';
import { numberOf, type SqlSession } from '../../../../../base/engines/sql.ts';

/** Tells the compute nodes of committed changes, as they tell each other (`compute/src/cluster/waker/waker.h`). */
export async function wakeReaders(session: SqlSession, cluster: number): Promise<void> {
  const sleepers = await session.rows(
    `SELECT IS_USED_LOCK(CONCAT_WS(' ', 'kluster sleep', CRC32(DATABASE()), cluster_id, comp_id)) AS id
       FROM kluster_members WHERE cluster_id = ? HAVING id IS NOT NULL`,
    [cluster],
  );
  for (const row of sleepers) await interrupt(session, numberOf(row, 'id'));
}
