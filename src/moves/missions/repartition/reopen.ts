import type { ShardId } from '../../../core/ids.ts';
import type { SqlSession } from '../../../engines/sql.ts';
import type { Context } from '../../../missions/clusters/orders.ts';
import { readShard } from '../../../missions/nodes/shard-now.ts';
import {
  closedTables,
  fenceOf,
  openForWriting,
  unfinishedFences,
  unmarkUnfinished,
} from '../../engines/mysql/write-fence.ts';

/**
 * For a cluster with the data of another one: opens the old tables of its repartition_tables jobs that had not ended, because
 * the new tables may lack rows. Can be repeated.
 */
export async function reopenUnfinished(
  { services, signal }: Pick<Context, 'services' | 'signal'>,
  ids: readonly ShardId[],
): Promise<void> {
  const shards = await Promise.all(ids.map((id) => readShard(services, id, signal)));
  const onEach = <T>(work: (session: SqlSession) => Promise<T>): Promise<T[]> =>
    Promise.all(shards.map(({ access, primary }) => access.mysql(primary, signal, work)));
  for (const job of new Set((await onEach(unfinishedFences)).flat())) {
    const mark = fenceOf(job);
    // A job that ends removes its marks shard by shard.
    const hasEnded = async (session: SqlSession): Promise<boolean> =>
      !(await unfinishedFences(session)).includes(job) && (await closedTables(session, mark)).length > 0;
    if (!(await onEach(hasEnded)).includes(true)) await onEach((session) => openForWriting(session, mark));
    await onEach((session) => unmarkUnfinished(session, job));
  }
}
