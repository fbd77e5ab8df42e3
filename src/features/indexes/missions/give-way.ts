import { unfinishedJobs, type UnfinishedJob } from '../../../control/catalog/inspection.ts';
import { linkedSignal } from '../../../base/core/abort.ts';
import { clusterId } from '../../../base/core/ids.ts';
import { sleep } from '../../../base/core/timing.ts';
import { withPostgres } from '../../../base/engines/postgres/connection.ts';
import { endWithConnection, type TablePlace } from '../../../base/engines/postgres/indexes.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import type { Context } from '../../../control/missions/clusters/orders.ts';
import { answeringCompute } from '../../../control/queries/answering-compute.ts';

/** In ms; long enough for very large tables. */
export const indexDeadlineMs = 14 * 24 * 3_600_000;
const pollMs = 500;

/** These would fail if a table were rewritten, or could not switch while a statement uses it. */
const copyingJobs: ReadonlySet<string> = new Set([
  'add_shards',
  'cluster_restore',
  'delete_cluster',
  'delete_shard',
  'expand_cluster',
  'logical_restore',
  'move_back',
  'rebalance',
  'repartition_tables',
  'split_shard',
]);

/** A repartition locks only its tables: `table:[cluster,database,schema,name]`. */
const isIn = (cluster: number, lock: string): boolean =>
  ['cluster', 'rebalance'].some((kind) => lock === `${kind}:${String(cluster)}`) ||
  lock.startsWith(`table:[${String(cluster)},`);

/** Locks tell the target from the source. `logical_restore` has none. */
export const copiesTablesOf = (cluster: number, { jobType, locks, clusters }: UnfinishedJob): boolean =>
  copyingJobs.has(jobType) &&
  (locks.length === 0 ? clusters.includes(cluster) : locks.some((lock) => isIn(cluster, lock)));

/**
 * Runs `work` in the database of a table while no job copies tables of the cluster. If such a job comes, `work` is ended, and
 * starts again after it.
 * @returns null if the cluster was deleted
 */
export async function givingWay<Result>(
  context: Context,
  { cluster, table }: { readonly cluster: number; readonly table: TablePlace },
  work: (session: SqlSession) => Promise<Result>,
): Promise<Result | null> {
  const { services, signal } = context;
  const { database, clusters } = services.catalog;
  const otherJob = async (): Promise<UnfinishedJob | undefined> =>
    (await database.read(unfinishedJobs, signal)).find((job) => copiesTablesOf(cluster, job));
  for (;;) {
    const other = await otherJob();
    if (other !== undefined) {
      await context.note(`waits for the end of job ${String(other.id)}, ${other.jobType}`);
      while ((await otherJob()) !== undefined) await sleep(pollMs, signal);
    }
    if ((await database.read((sql) => clusters.find(sql, clusterId(cluster)), signal)) === undefined)
      return null;
    const compute = await answeringCompute(services, clusterId(cluster), signal);
    const address = { ...compute, database: table.homeDatabase, statementTimeoutMs: indexDeadlineMs };
    const ended = linkedSignal(signal);
    const working = withPostgres(address, ended.signal, async (session) => {
      await endWithConnection(session);
      return { result: await work(session) };
    });
    const watching = (async (): Promise<null> => {
      do await sleep(pollMs, ended.signal);
      while ((await otherJob()) === undefined);
      return null;
    })();
    try {
      const done = await Promise.race([working, watching]);
      if (done !== null) return done.result;
    } finally {
      ended.abort(new Error('the work on the indexes has ended'));
      ended.release();
      await Promise.allSettled([working, watching]);
    }
  }
}
