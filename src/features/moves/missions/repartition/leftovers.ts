import type { SqlSession } from '../../../../base/engines/sql.ts';
import { type InheritedData, type Leftovers } from '../../../../control/jobs/leftovers.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { readShard } from '../../../../control/missions/nodes/shard-now.ts';
import {
  closedTables,
  fenceOf,
  openForWriting,
  unfinishedFences,
  unmarkUnfinished,
} from '../../../../base/engines/mysql/write-fence.ts';

export const repartitionLeftovers: Leftovers<Services> = { onShards: reopenUnfinished };

/** Opens the old tables of the jobs that had not ended, because the new tables may lack rows. */
async function reopenUnfinished(
  { services, signal }: Pick<Context, 'services' | 'signal'>,
  data: InheritedData,
): Promise<void> {
  const shards = await Promise.all(data.shards.map(({ id }) => readShard(services, id, signal)));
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
