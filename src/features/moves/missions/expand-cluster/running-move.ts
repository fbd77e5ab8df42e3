import type { Catalog } from '../../../../control/catalog/catalog.ts';
import type { StoredJob } from '../../../../control/catalog/job-records.ts';
import { loadJobs } from '../../../../control/catalog/jobs.ts';
import type { Sql } from '../../../../control/catalog/database/sql.ts';
import { violationsError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId, jobId, type ClusterId, type JobId } from '../../../../base/core/ids.ts';
import { identifier } from '../../../../base/core/parameters/fields.ts';
import { requireCluster } from '../../../../control/missions/shard-parameters.ts';
import { stepPaths } from './prepared.ts';
import { parasError } from '../../../../base/core/parameters/violation.ts';

const code = 70_027;
export const codes = { missing: code, invalid: code };

/** The parameters that name a running move. */
export const runningMoveFields = {
  cluster_id: identifier({ description: 'The cluster.', codes }),
  move_id: identifier({
    description: 'The job that moves the tables: expand_cluster, move_back or split_shard.',
    codes,
    example: '35',
  }),
};

const movingJobs: ReadonlySet<string> = new Set(['expand_cluster', 'move_back', 'split_shard']);

const isMoving = ({ jobType, phase, steps }: StoredJob): boolean =>
  movingJobs.has(jobType) &&
  (phase === 'queued' || phase === 'forward') &&
  !steps.some(({ path, state }) => path === stepPaths.switch && state === 'done');

/** @throws KlusterError invalid_parameters unless the job is a move of this cluster before its switch */
export async function requireRunningMove(
  catalog: Catalog,
  sql: Sql,
  { cluster_id: cluster, move_id: move }: { readonly cluster_id: number; readonly move_id: number },
): Promise<{ readonly job: JobId; readonly clusterId: ClusterId }> {
  await requireCluster(catalog, sql, cluster);
  const [job] = await loadJobs(sql, [jobId(move)]);
  if (job !== undefined && isMoving(job) && Number(job.paras['cluster_id']) === cluster)
    return { job: job.id, clusterId: clusterId(cluster) };
  throw violationsError([
    {
      field: 'paras.move_id',
      value: String(move),
      rule: 'must be a running expand_cluster, move_back or split_shard of this cluster that has not switched applications yet',
      code,
    },
  ]);
}

/**
 * An update waits before its switchovers as a move does. Undefined if the job is no update of this cluster.
 * @throws KlusterError invalid_parameters if it no longer waits
 */
export async function findWaitingUpdate(
  sql: Sql,
  { cluster_id: cluster, move_id: id }: { readonly cluster_id: number; readonly move_id: number },
): Promise<{ readonly job: JobId; readonly clusterId: ClusterId } | undefined> {
  const [job] = await loadJobs(sql, [jobId(id)]);
  if (job?.jobType !== 'update_cluster' || Number(job.paras['cluster_id']) !== cluster) return undefined;
  const hasWaited = job.steps.some(({ path, state }) => path.endsWith('/wait_cutover') && state === 'done');
  if ((job.phase === 'queued' || job.phase === 'forward') && !hasWaited)
    return { job: job.id, clusterId: clusterId(cluster) };
  throw parasError('move_id', id, 'must be an update that has not begun to switch primaries', code);
}
