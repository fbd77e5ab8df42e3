import { begunJobs } from '../catalog/inspection.ts';
import { BinaryLogRoom, type ReadersOfShard } from '../ha/watch/binary-log-room.ts';
import type { AlarmCheck } from './alarms/problems.ts';
import type { FindLogReaders, TermContext } from './feature.ts';
import { repeatInTerm } from './repeat-in-term.ts';

/** In ms; short, because a busy shard writes several GB of binary logs a minute. */
const intervalMs = 30_000;

/** They write much, and read no logs. */
const loaders = new Set(['import_database', 'logical_restore']);

/** Any other job may read the logs of its clusters from its start on, or make a node that does. */
const runningJobs: FindLogReaders = async ({ services }, signal) => {
  const jobs = await services.catalog.database.peek(begunJobs, signal);
  return ({ clusterId }) =>
    jobs
      .filter(({ jobType, clusters }) => clusters.includes(clusterId) && !loaders.has(jobType))
      .map(({ id, startedAt }) => ({ name: `job ${String(id)}`, has: startedAt.getTime() }));
};

/** Deletes binary logs until the term ends. @returns the check for its alarms */
export function startLogPurging(term: TermContext, ofFeatures: readonly FindLogReaders[]): AlarmCheck {
  const { services, resources } = term;
  const readers = async (signal: AbortSignal): Promise<ReadersOfShard> => {
    // The jobs first: one that ends meanwhile has recorded the reader that it leaves.
    const all: ReadersOfShard[] = [];
    for (const find of [runningJobs, ...ofFeatures]) all.push(await find(term, signal));
    return (shard) => all.flatMap((readersOf) => readersOf(shard));
  };
  const room = new BinaryLogRoom({ ...services, readers });
  repeatInTerm(
    services,
    { name: 'deletion of binary logs', intervalMs, work: (signal) => room.check(signal) },
    resources,
  );
  return () => Promise.resolve({ certain: room.problems });
}
