import type { Logger } from 'pino';
import type { ScheduledCluster } from '../catalog/backups.ts';
import { latestBeginning } from '../core/daily-window.ts';
import { errorText } from '../../core/errors/kluster-error.ts';
import type { ClusterId, JobId } from '../../core/ids.ts';
import { pause } from '../../core/timing.ts';
import type { JobSubmission } from '../../jobs/directory.ts';

interface ScheduleOptions {
  readonly logger: Logger;
  /** In ms, between checks; default one minute. */
  readonly intervalMs?: number;
  readonly clusters: (signal: AbortSignal) => Promise<readonly ScheduledCluster[]>;
  /** Whether binary logs of a cluster were lost before they were stored. */
  readonly hasGap: (cluster: ClusterId) => boolean;
  readonly submit: (submission: JobSubmission) => Promise<JobId>;
}

const defaultIntervalMs = 60_000;
/** In ms; pause after a failed or cancelled backup. */
const againMs = 3_600_000;

/**
 * Whether a cluster needs a backup now. It needs one per time window; if a window was missed, as soon as
 * possible. It needs one at once if the last backup cannot be restored, or if logs after it are missing.
 */
export function isDue(cluster: ScheduledCluster, hasGap: boolean, now: Date): boolean {
  const { period, backedUpAt, attemptedAt, lacksShard, trial } = cluster;
  const isDamaged = trial !== null && trial.error !== '';
  const isOfUse = !hasGap && !lacksShard && !isDamaged;
  if (isOfUse && backedUpAt >= latestBeginning(period, now)) return false;
  // An attempt before the last backup is the one that made this backup.
  if (attemptedAt === null || attemptedAt <= backedUpAt) return true;
  return now.getTime() - attemptedAt.getTime() >= againMs;
}

/**
 * Submits daily backups for all clusters that have at least one backup. The first one is made by an operator.
 */
export class BackupSchedule {
  readonly #options: ScheduleOptions;
  readonly #abort = new AbortController();
  #loop: Promise<void> | null = null;

  constructor(options: ScheduleOptions) {
    this.#options = options;
  }

  start(): void {
    this.#loop ??= this.#run();
  }

  async stop(): Promise<void> {
    this.#abort.abort(new Error('the schedule of backups was stopped'));
    await this.#loop;
  }

  async #run(): Promise<void> {
    const { signal } = this.#abort;
    const { intervalMs = defaultIntervalMs } = this.#options;
    while (!signal.aborted) {
      await pause(intervalMs, signal);
      if (signal.aborted) return;
      try {
        await this.#check(signal);
      } catch (error) {
        this.#warn(error, 'daily backups are checked again in a minute');
      }
    }
  }

  #warn(error: unknown, what: string, about: { readonly cluster?: ClusterId } = {}): void {
    if (this.#abort.signal.aborted) return;
    this.#options.logger.warn({ ...about, reason: errorText(error) }, what);
  }

  async #check(signal: AbortSignal): Promise<void> {
    const { clusters, hasGap, submit } = this.#options;
    const found = await clusters(signal);
    for (const cluster of found.filter((one) => isDue(one, hasGap(one.id), new Date()))) {
      const paras = { cluster_id: String(cluster.id), storage: cluster.storage };
      const jobType = 'manual_backup_cluster';
      const submission = {
        jobType,
        paras,
        request: { job_type: jobType, paras },
        userName: 'internal_user',
      };
      // An error of one cluster must not stop the backups of others.
      await submit(submission).catch((error: unknown) => {
        this.#warn(error, 'a daily backup is tried again in a minute', { cluster: cluster.id });
      });
    }
  }
}
