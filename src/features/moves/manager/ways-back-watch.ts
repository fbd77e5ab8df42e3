import { errorText } from '../../../base/core/errors/kluster-error.ts';
import type { JobId } from '../../../base/core/ids.ts';
import { spread, WatchLoop, type WatchContext } from '../../../control/ha/watch/watch-loop.ts';
import type { Services } from '../../../control/jobs/services.ts';
import type { FindLogReaders } from '../../../control/manager/feature.ts';
import { openWays } from '../../../control/queries/tables/taken-tables.ts';
import { keepWayBack, readerOfWay } from '../missions/expand-cluster/way-back.ts';

const intervalMs = 10_000;
const refreshMs = 10_000;

/** Keeps the old copies of moved tables up to date, as long as the move can be reversed. */
export function watchWaysBack(context: WatchContext, services: Services): WatchLoop<JobId> {
  const again = spread(intervalMs);
  const loop: WatchLoop<JobId> = new WatchLoop<JobId>(context, {
    subject: 'ways back of moved tables',
    limits: { routine: 4, urgent: 4 },
    refreshMs,
    async refresh(signal) {
      const ways = await openWays(services, signal);
      for (const { job } of ways) loop.add(job);
      loop.removeOthers(new Set(ways.map(({ job }) => job)));
    },
    async check(job, { signal }) {
      const { database, waysBack, sides } = services.catalog;
      const way = await database.read(async (sql) => {
        const found = await waysBack.find(sql, job);
        return found === undefined || (await sides.unwritable(sql)).has(found.clusterId) ? undefined : found;
      }, signal);
      if (way !== undefined) await keepWayBack({ services, signal }, way);
      return again;
    },
    failed(job, error) {
      services.logger.warn(
        { job, reason: errorText(error) },
        'the way back of moved tables is checked again',
      );
      return again;
    },
  });
  return loop;
}

export const wayBackReaders: FindLogReaders = async ({ services }, signal) => {
  const ways = (await openWays(services, signal)).filter(({ status }) => status !== 'failed');
  const readers = await Promise.all(ways.map((way) => readerOfWay({ services, signal }, way)));
  return ({ shardId }) => readers.filter(({ shard }) => shard === shardId);
};
