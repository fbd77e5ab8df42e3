import type { TableBackup } from '../../../control/catalog/backups/table-backups.ts';
import { jobsUnderLock } from '../../../control/catalog/jobs.ts';
import { latestTurn } from '../core/daily-window.ts';
import { ownJob, type JobSubmission } from '../../../control/jobs/directory.ts';
import type { Services } from '../../../control/jobs/services.ts';
import { tableCopiesLock } from '../core/table-copy-names.ts';

/** In ms; pause after a failed copy. */
const againMs = 3_600_000;

type Scheduled = TableBackup & { readonly attemptedAt: Date | null };

/** Whether it is time for the daily copy of these tables. A missed one is made as soon as possible. */
export function isCopyDue({ clusterId, window, state, attemptedAt }: Scheduled, now: Date): boolean {
  if (attemptedAt === null || attemptedAt < latestTurn(window, clusterId, now)) return true;
  return state === 'failed' && now.getTime() - attemptedAt.getTime() >= againMs;
}

/** The jobs that make all daily copies that are due now. */
export async function dueCopies(
  { catalog }: Services,
  signal: AbortSignal,
): Promise<readonly JobSubmission[]> {
  return catalog.database.read(async (sql) => {
    const now = new Date();
    const due = (await catalog.tableBackups.scheduled(sql)).filter((one) => isCopyDue(one, now));
    const submissions: JobSubmission[] = [];
    for (const [cluster, copies] of Map.groupBy(due, ({ clusterId }) => clusterId)) {
      // One job at a time: it changes which copies are due.
      if ((await jobsUnderLock(sql, tableCopiesLock(cluster))).length > 0) continue;
      const [first] = copies;
      const same = copies.filter(({ scope }) => scope === first?.scope).slice(0, mostCopies);
      if (first !== undefined) submissions.push(submissionOf(first, same));
    }
    return submissions;
  }, signal);
}

/** Per job. */
const mostCopies = 100;

function submissionOf({ clusterId, scope }: Scheduled, copies: readonly Scheduled[]): JobSubmission {
  const paras = {
    cluster_id: String(clusterId),
    backup_type: scope,
    backup: copies.map(({ tables, window }) => ({ db_table: tables, backup_time: window })),
  };
  return ownJob('logical_backup', paras);
}
