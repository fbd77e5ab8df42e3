import { temporaryClusterName } from '../../../../base/core/backups/temporary-cluster.ts';
import { clusterId } from '../../../../base/core/ids.ts';
import type { JsonObject } from '../../../../base/core/json.ts';
import type { JobView } from '../../../../control/jobs/mission.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { childJob, runJob } from '../../../../control/missions/child-job.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { createdBy } from '../../../../control/missions/shapes/change.ts';

export const createMs = 1_800_000;

/** Creates a cluster for a restore, which its undo deletes. Its key is `create`, and its output a `registeredCluster`. */
export const temporaryClusterStep = (title: string, paras: JsonObject): Step<Services> =>
  childJob({
    key: 'create',
    title,
    deadlineMs: createMs,
    jobType: 'create_cluster',
    paras: ({ jobId }) => ({ ...paras, nick_name: temporaryClusterName(jobId) }),
    result: (job) => createdBy(job) ?? null,
    undo: removeCluster,
  });

async function removeCluster(context: Context, job: JobView | null): Promise<void> {
  const registered = job === null ? undefined : createdBy(job);
  if (registered === undefined) return;
  const { catalog } = context.services;
  const id = clusterId(registered.clusterId);
  const found = await catalog.database.read((sql) => catalog.clusters.find(sql, id), context.signal);
  if (found !== undefined) await runJob(context, 'delete_cluster', { cluster_id: String(id) });
}
