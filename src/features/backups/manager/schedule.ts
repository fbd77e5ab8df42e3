import type { Logger } from 'pino';
import { whyNotRestorable, type ScheduledCluster } from '../../../control/catalog/backups/backups.ts';
import { latestTurn } from '../core/daily-window.ts';
import { errorText } from '../../../base/core/errors/kluster-error.ts';
import type { ClusterId, JobId } from '../../../base/core/ids.ts';
import { ownJob, type JobSubmission } from '../../../control/jobs/directory.ts';
import { type BackupLoad, BackupRoom } from './backup-load.ts';

export interface ScheduleOptions {
  readonly logger: Logger;
  readonly clusters: (signal: AbortSignal) => Promise<readonly ScheduledCluster[]>;
  /** Whether binary logs of a cluster were lost before they were stored. */
  readonly hasGap: (cluster: ClusterId) => boolean;
  readonly load: (signal: AbortSignal) => Promise<BackupLoad>;
  readonly submit: (submission: JobSubmission) => Promise<JobId>;
}

/** In ms; pause after a failed or cancelled backup. */
const againMs = 3_600_000;

const isRestorable = (cluster: ScheduledCluster, hasGap: boolean): boolean =>
  !hasGap && whyNotRestorable(cluster) === '';

/**
 * Whether a cluster needs a backup now. It needs one per time window; if a window was missed, as soon as
 * possible. It needs one at once if the last backup cannot be restored, or if logs after it are missing.
 */
export function isDue(cluster: ScheduledCluster, hasGap: boolean, now: Date): boolean {
  const { period, backedUpAt, attemptedAt } = cluster;
  // A backup after a failed test stores everything again. If it fails too, more of them would only fill the storage.
  const isFutile = cluster.failedTrials > 1 && cluster.trial !== null && cluster.trial.error !== '';
  const canWait = (isFutile && !hasGap) || isRestorable(cluster, hasGap);
  if (canWait && backedUpAt >= latestTurn(period, cluster.id, now)) return false;
  // An attempt before the last backup is the one that made this backup.
  if (attemptedAt === null || attemptedAt <= backedUpAt) return true;
  return now.getTime() - attemptedAt.getTime() >= againMs;
}

/**
 * Submits daily backups for all clusters that have at least one backup. The first one is made by an operator.
 */
export async function submitDueBackups(
  { logger, clusters, hasGap, load, submit }: ScheduleOptions,
  signal: AbortSignal,
): Promise<void> {
  const due = (await clusters(signal)).filter((one) => isDue(one, hasGap(one.id), new Date()));
  if (due.length === 0) return;
  const rank = (one: ScheduledCluster): number => Number(isRestorable(one, hasGap(one.id)));
  const inOrder = due.toSorted(
    (one, other) => rank(one) - rank(other) || one.backedUpAt.getTime() - other.backedUpAt.getTime(),
  );
  const present = await load(signal);
  const machines = new BackupRoom(present);
  for (const cluster of inOrder) {
    if (present.running.some((backup) => backup.cluster === cluster.id)) continue;
    if (!machines.hasRoom(cluster.id)) {
      machines.reserve(cluster.id);
      continue;
    }
    machines.claims.add(cluster.id);
    const paras = { cluster_id: String(cluster.id), storage: cluster.storage };
    // An error of one cluster must not stop the backups of others.
    await submit(ownJob('manual_backup_cluster', paras)).catch((error: unknown) => {
      signal.throwIfAborted();
      machines.claims.delete(cluster.id);
      logger.warn(
        { cluster: cluster.id, reason: errorText(error) },
        'a daily backup is tried again in a minute',
      );
    });
  }
}
