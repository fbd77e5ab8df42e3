import type { Backup } from '../../../control/catalog/backups/backups.ts';
import type { ClusterId } from '../../../base/core/ids.ts';
import { ownJob, type JobSubmission } from '../../../control/jobs/directory.ts';
import type { Services } from '../../../control/jobs/services.ts';

const jobType = 'verify_backup';
/** In hours; pause between two test restores of a backup, also after one without a result. */
const againHours = 6;
/** Tests of large clusters are rarer: the pause is at least this many times as long as the last one took. */
const restingShare = 10;

/** A backup is tested soon, and then again and again with the logs that have been stored since. */
export function isTrialDue(trial: Backup['trial'], now: Date): boolean {
  if (trial === null) return true;
  const pauseSeconds = Math.max(againHours * 3600, restingShare * trial.seconds);
  return trial.error === '' && now.getTime() - trial.at.getTime() >= pauseSeconds * 1000;
}

/** Clusters whose newest backup needs a test restore. */
export async function untriedClusters(
  { catalog }: Services,
  signal: AbortSignal,
): Promise<readonly ClusterId[]> {
  const { database, backups } = catalog;
  return database.read(async (sql) => {
    const attempted = await backups.trialsSince(sql, againHours);
    return (await backups.scheduled(sql)).flatMap(({ id, trial }) =>
      isTrialDue(trial, new Date()) && !attempted.has(id) ? [id] : [],
    );
  }, signal);
}

export function trialOf(cluster: ClusterId): JobSubmission {
  const paras = { cluster_id: String(cluster) };
  return ownJob(jobType, paras);
}
