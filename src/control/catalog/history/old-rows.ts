import type { Sql } from '../database/sql.ts';

const keptSince = 'UTC_TIMESTAMP(6) - INTERVAL ROUND(? * 864e2) SECOND';

/** What jobs and failovers leave in other tables, with the condition for old rows. */
const tracesOfWork = {
  cluster_coldbackups: `end_ts < ${keptSince} AND NOT EXISTS (
    SELECT 1 FROM kluster_backups AS kept WHERE kept.cluster_id = cluster_coldbackups.cluster_id AND kept.taken_at <= end_ts)`,
  cluster_scheduler_jobs: `status = 'done' AND when_ended < ${keptSince}`,
  table_move_jobs: `when_started < ${keptSince} AND id NOT IN (SELECT job_id FROM kluster_jobs)`,
  kluster_all_move_requests: `state IN ('done', 'failed') AND asked_at < ${keptSince}
    AND NOT EXISTS (SELECT 1 FROM kluster_jobs AS job WHERE job.job_id = kluster_all_move_requests.job_id)`,
  kluster_all_table_changes: `seen_at < ${keptSince} - INTERVAL 1 MINUTE`,
  kluster_imports: `ended_at < ${keptSince} AND workers = '[]' AND NOT has_slot`,
  cluster_rcr_infos: `status = 'deleted' AND update_ts < ${keptSince} AND id NOT IN (SELECT rcr_id FROM kluster_sides)`,
  cluster_rcr_meta_sync: `update_ts < ${keptSince} AND rcr_infos_id NOT IN (SELECT id FROM cluster_rcr_infos)`,
  // The failovers of the last hour decide how soon the next one may follow.
  rbr_consfailover: `timestamp < ${keptSince} - INTERVAL 1 HOUR`,
} as const;

/** @returns the number of deleted rows */
export async function forgetTraces(
  sql: Sql,
  { days, limit }: { readonly days: number; readonly limit: number },
): Promise<number> {
  let forgotten = 0;
  for (const [table, isOld] of Object.entries(tracesOfWork))
    forgotten += (
      await sql.execute(`DELETE FROM ${table} WHERE ${isOld} LIMIT ?`, [String(days), String(limit)])
    ).affectedRows;
  return forgotten;
}
