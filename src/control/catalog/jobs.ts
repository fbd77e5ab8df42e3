import { backupLockPrefix } from '../../base/core/backups/lock.ts';
import { shownBackupJobs } from '../../base/core/backups/shown-jobs.ts';
import { jobId, type JobId } from '../../base/core/ids.ts';
import type { Json, JsonObject } from '../../base/core/json.ts';
import type { PlanJson } from '../../base/core/api/plan-json.ts';
import { shownJson } from '../../base/core/user-values.ts';
import {
  textsOf,
  parseEvent,
  parseJob,
  parseJobId,
  parseStep,
  type JobProgress,
  type NewJob,
  type StoredEvent,
  type StoredJob,
  type StoredJobStatus,
  type StoredStep,
} from './job-records.ts';
import { firstRow, numberOf, textOf, type Sql, type SqlRow } from './database/sql.ts';
import { dateOf } from './database/columns.ts';

/** Changes of a job that are stored in one transaction. */
export interface JobChanges {
  readonly progress?: JobProgress & { readonly status: StoredJobStatus };
  readonly decided?: DecidedPlan;
  /** The changed steps; each has its output only if the output is new. */
  readonly steps: readonly StoredStep[];
  readonly events: readonly StoredEvent[];
  /** Replaces the public memo. */
  readonly memo?: JsonObject;
}

/** A new plan with its decisions. */
export interface DecidedPlan {
  readonly prepared: Json;
  readonly plan: PlanJson;
  readonly steps: readonly StoredStep[];
}

export interface JobFilter {
  readonly limit: number;
  /** Only jobs with a smaller id. */
  readonly before?: JobId;
  readonly status?: StoredJobStatus;
  readonly jobType?: string;
  /** Only jobs that hold or held this lock. */
  readonly lock?: string;
  /** Only jobs that name this cluster, or hold its lock. */
  readonly cluster?: number;
  /** Only jobs that name some of these clusters, and no others. */
  readonly clusters?: readonly number[];
}

/**
 * Adds a job with its locks and its first event.
 * @returns its id
 */
export async function insertJob(sql: Sql, job: NewJob, event: StoredEvent): Promise<JobId> {
  const { insertId } = await sql.execute(
    `INSERT INTO cluster_general_job_log (related_id, job_type, status, when_started, job_info, user_name)
     VALUES ('0', ?, 'not_started', ?, ?, ?)`,
    [job.jobType, job.submittedAt, JSON.stringify(job.request), job.userName],
  );
  await sql.execute(
    `INSERT INTO kluster_jobs (job_id, job_type, user_name, submitted_by, traceparent, locks, clusters, sealed_paras, paras,
       idempotency_key, request_digest, notes, retry_of, submitted_at)
     VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, '[]', ?, ?)`,
    [
      insertId,
      job.jobType,
      job.userName,
      job.submittedBy,
      job.traceparent,
      JSON.stringify(job.locks),
      job.clusters === null ? null : JSON.stringify(job.clusters),
      job.sealedParas,
      JSON.stringify(job.paras),
      job.idempotency?.key ?? null,
      job.idempotency?.digest ?? null,
      job.retryOf,
      job.submittedAt,
    ],
  );
  await sql.execute(
    `INSERT INTO kluster_job_locks (lock_name, job_id)
     SELECT name, ? FROM JSON_TABLE(?, '$[*]' COLUMNS (name VARCHAR(255) PATH '$')) AS names`,
    [insertId, JSON.stringify(job.locks)],
  );
  await insertEvents(sql, jobId(insertId), [event]);
  return jobId(insertId);
}

/** Can be repeated with the same changes, e.g. after a commit whose answer was lost. */
export async function saveJob(sql: Sql, job: JobId, changes: JobChanges): Promise<void> {
  if (changes.progress !== undefined) await updateProgress(sql, job, changes.progress);
  if (changes.decided !== undefined) {
    const { prepared, plan, steps } = changes.decided;
    await sql.execute('UPDATE kluster_jobs SET prepared = ?, plan = ? WHERE job_id = ?', [
      JSON.stringify(prepared),
      JSON.stringify(plan),
      job,
    ]);
    await insertSteps(sql, job, steps);
  }
  for (const step of changes.steps) await updateStep(sql, job, step);
  await insertEvents(sql, job, changes.events);
  if (changes.memo !== undefined) {
    const memo = shownJson(JSON.stringify(changes.memo), false);
    await sql.execute('UPDATE cluster_general_job_log SET memo = ? WHERE id = ?', [memo, job]);
  }
}

async function updateProgress(
  sql: Sql,
  job: JobId,
  progress: JobProgress & { readonly status: StoredJobStatus },
): Promise<void> {
  const { phase, cancelRequested, pastPointOfNoReturn, error, notes, startedAt, endedAt } = progress;
  await sql.execute(
    `UPDATE kluster_jobs SET phase = ?, cancel_requested = ?, past_point_of_no_return = ?, error = ?, notes = ?,
       progress = ?, started_at = ?, ended_at = ? WHERE job_id = ?`,
    [
      phase,
      cancelRequested ? 1 : 0,
      pastPointOfNoReturn ? 1 : 0,
      error === null ? null : JSON.stringify(error),
      JSON.stringify(notes),
      progress.progress,
      startedAt,
      endedAt,
      job,
    ],
  );
  await sql.execute(
    `UPDATE cluster_general_job_log
     SET status = ?, when_started = COALESCE(?, when_started), when_ended = ? WHERE id = ?`,
    [progress.status, startedAt, endedAt, job],
  );
  if (phase === 'ended') await sql.execute('DELETE FROM kluster_job_locks WHERE job_id = ?', [job]);
}

async function insertSteps(sql: Sql, job: JobId, plan: readonly StoredStep[]): Promise<void> {
  const rows = plan.map(({ path, title, weight, state }) => ({ path, title, weight, state }));
  await sql.execute(
    `INSERT IGNORE INTO kluster_job_steps (job_id, path, position, title, weight, state)
     SELECT ?, step.path, step.position, step.title, step.weight, step.state
     FROM JSON_TABLE(?, '$[*]' COLUMNS (
       position FOR ORDINALITY,
       path VARCHAR(512) PATH '$.path',
       title TEXT PATH '$.title',
       weight DOUBLE PATH '$.weight',
       state VARCHAR(16) PATH '$.state')) AS step`,
    [job, JSON.stringify(rows)],
  );
}

async function updateStep(sql: Sql, job: JobId, step: StoredStep): Promise<void> {
  await sql.execute(
    `UPDATE kluster_job_steps SET state = ?, attempt = ?, started_at = ?, ended_at = ?, reason = ?,
       output = COALESCE(?, output)
     WHERE job_id = ? AND path = ?`,
    [
      step.state,
      step.attempt,
      step.startedAt,
      step.endedAt,
      step.reason,
      step.output === undefined ? null : JSON.stringify(step.output),
      job,
      step.path,
    ],
  );
}

async function insertEvents(sql: Sql, job: JobId, events: readonly StoredEvent[]): Promise<void> {
  for (const { sequence, at, event } of events) {
    await sql.execute(
      'INSERT IGNORE INTO kluster_job_events (job_id, sequence, at, event) VALUES (?, ?, ?, ?)',
      [job, sequence, at, JSON.stringify(event)],
    );
  }
}

export async function findIdempotentJob(
  sql: Sql,
  key: string,
): Promise<{ readonly id: JobId; readonly digest: string } | undefined> {
  return await firstRow(
    sql,
    'SELECT job_id, request_digest FROM kluster_jobs WHERE idempotency_key = ?',
    [key],
    (row) => ({ id: parseJobId(row), digest: textOf(row, 'request_digest') }),
  );
}

/** The existing jobs among these ids with their steps, smallest id first. */
export async function loadJobs(sql: Sql, ids: readonly JobId[]): Promise<readonly StoredJob[]> {
  if (ids.length === 0) return [];
  const wanted = [JSON.stringify(ids)];
  const jobs = await sql.rows(
    `SELECT job.*, (SELECT COALESCE(MAX(event.sequence), 0) FROM kluster_job_events event
                    WHERE event.job_id = job.job_id) AS last_sequence
     FROM JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS wanted
     JOIN kluster_jobs job ON job.job_id = wanted.id ORDER BY job.job_id`,
    wanted,
    parseJob,
  );
  const steps = await sql.rows(
    `SELECT step.* FROM JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS wanted
     JOIN kluster_job_steps step ON step.job_id = wanted.id ORDER BY step.job_id, step.position`,
    wanted,
    parseStep,
  );
  const stepsByJob = new Map<JobId, StoredStep[]>(jobs.map(({ id }) => [id, []]));
  for (const { job, step } of steps) stepsByJob.get(job)?.push(step);
  return jobs.map((job) => ({ ...job, steps: stepsByJob.get(job.id) ?? [] }));
}

/** Ids of unfinished jobs, smallest first. */
export async function unfinishedJobIds(sql: Sql): Promise<readonly JobId[]> {
  return await sql.rows(
    "SELECT job_id FROM kluster_jobs WHERE phase IN ('queued', 'forward', 'undoing') ORDER BY job_id",
    [],
    parseJobId,
  );
}

/**
 * Results of `prepare` of the unfinished jobs of one type, or of all types, smallest id first. Jobs without a
 * result yet are left out.
 */
export async function unfinishedDecisions(
  sql: Sql,
  jobType?: string,
): Promise<readonly { readonly id: JobId; readonly prepared: Json }[]> {
  return await sql.rows(
    `SELECT job_id, prepared FROM kluster_jobs
     WHERE phase IN ('queued', 'forward', 'undoing') AND (? IS NULL OR job_type = ?) AND prepared IS NOT NULL
     ORDER BY job_id`,
    [jobType ?? null, jobType ?? null],
    (row) => ({ id: parseJobId(row), prepared: JSON.parse(textOf(row, 'prepared')) as Json }),
  );
}

const parseRequest = (row: SqlRow): { readonly id: JobId; readonly paras: JsonObject } => ({
  id: parseJobId(row),
  paras: JSON.parse(textOf(row, 'paras')) as JsonObject,
});

/**
 * Parameters, without secrets, of the jobs of one type that are queued or run forward. Jobs that are being
 * undone are left out.
 */
export async function unfinishedRequests(
  sql: Sql,
  jobType: string,
): Promise<readonly { readonly id: JobId; readonly paras: JsonObject }[]> {
  return await sql.rows(
    `SELECT job_id, paras FROM kluster_jobs WHERE phase IN ('queued', 'forward') AND job_type = ? ORDER BY job_id`,
    [jobType],
    parseRequest,
  );
}

/** The same for the jobs that have begun and not ended. */
export async function begunRequests(
  sql: Sql,
  jobType: string,
): Promise<readonly { readonly id: JobId; readonly paras: JsonObject }[]> {
  return await sql.rows(
    `SELECT job_id, paras FROM kluster_jobs WHERE phase NOT IN ('queued', 'ended') AND job_type = ? ORDER BY job_id`,
    [jobType],
    parseRequest,
  );
}

/** The same for all that have not ended. `ageMs`: since the start, or since the submission while the job is queued. */
export async function requestsWithAge(
  sql: Sql,
  jobType: string,
): Promise<readonly { readonly paras: JsonObject; readonly ageMs: number }[]> {
  return await sql.rows(
    `SELECT job_id, paras, COALESCE(started_at, submitted_at) AS since FROM kluster_jobs
      WHERE phase IN ('queued', 'forward', 'undoing') AND job_type = ?`,
    [jobType],
    (row) => ({ ...parseRequest(row), ageMs: Date.now() - dateOf(row, 'since').getTime() }),
  );
}

/** Unfinished jobs that hold the lock or wait for it. */
export async function jobsUnderLock(sql: Sql, lock: string): Promise<readonly JobId[]> {
  return await sql.rows(
    'SELECT job_id FROM kluster_job_locks WHERE lock_name = ? ORDER BY job_id',
    [lock],
    parseJobId,
  );
}

/** The same without the jobs that wait for a backup, which may take hours. */
export async function jobsBeforeRepair(sql: Sql, lock: string): Promise<readonly JobId[]> {
  return await sql.rows(
    `SELECT own.job_id FROM kluster_job_locks AS own
      WHERE own.lock_name = ? AND NOT EXISTS (
              SELECT 1 FROM kluster_job_locks AS wanted
                JOIN kluster_jobs AS job ON job.job_id = wanted.job_id AND job.phase = 'queued'
                JOIN kluster_job_locks AS earlier ON earlier.lock_name = wanted.lock_name AND earlier.job_id < wanted.job_id
               WHERE wanted.job_id = own.job_id AND wanted.lock_name LIKE ? AND wanted.lock_name <> own.lock_name)
      ORDER BY own.job_id`,
    [lock, `${backupLockPrefix}%`],
    parseJobId,
  );
}

/** Unfinished jobs of this type that hold the lock or wait for it, except the manager's own. */
export async function usersJobsUnderLock(sql: Sql, jobType: string, lock: string): Promise<readonly JobId[]> {
  return await sql.rows(
    `SELECT job_id FROM kluster_job_locks JOIN kluster_jobs USING (job_id)
      WHERE lock_name = ? AND job_type = ? AND user_name <> 'internal_user' ORDER BY job_id`,
    [lock, jobType],
    parseJobId,
  );
}

/**
 * The rebuilds that are under way, and the running jobs that may have caused a fault. Moves and new shards stop no node, and neither
 * does an update in its steps that wait. Other waiting jobs do not count, because a repair passes them.
 */
export function jobsAgainstRebuild(
  sql: Sql,
  lock: string,
): Promise<readonly { readonly paras: JsonObject; readonly locks: readonly string[] }[]> {
  return sql.rows(
    `SELECT job.job_id, job.paras, job.locks FROM kluster_job_locks AS held JOIN kluster_jobs AS job ON job.job_id = held.job_id
      WHERE held.lock_name = ? AND (job.phase <> 'queued' OR job.job_type = 'rebuild_node') AND job.job_type <> 'add_shards'
        AND NOT EXISTS (SELECT 1 FROM kluster_job_steps AS step WHERE step.job_id = job.job_id AND step.state = 'running'
                           AND (step.path LIKE 'move_tables/%' OR step.path LIKE 'update_cluster%/wait%'))`,
    [lock],
    (row) => ({ paras: parseRequest(row).paras, locks: textsOf(row, 'locks') }),
  );
}

/** Durations in ms of the last successful jobs of this type. */
export async function earlierDurations(sql: Sql, jobType: string, limit: number): Promise<readonly number[]> {
  return await sql.rows(
    `SELECT TIMESTAMPDIFF(MICROSECOND, started_at, ended_at) DIV 1000 AS took FROM kluster_jobs
     WHERE job_type = ? AND phase = 'ended' AND error IS NULL AND started_at IS NOT NULL
     ORDER BY job_id DESC LIMIT ?`,
    [jobType, String(limit)],
    (row) => numberOf(row, 'took'),
  );
}

/** Ids of the matching jobs, newest first. */
export async function listJobs(sql: Sql, filter: JobFilter): Promise<readonly JobId[]> {
  const { before = null, status = null, jobType = null, lock = null } = filter;
  const cluster = filter.cluster === undefined ? null : String(filter.cluster);
  const clusters = filter.clusters === undefined ? null : JSON.stringify(filter.clusters);
  return await sql.rows(
    `SELECT job.job_id FROM kluster_jobs job JOIN cluster_general_job_log log ON log.id = job.job_id
     WHERE (? IS NULL OR job.job_id < ?) AND (? IS NULL OR log.status = ?) AND (? IS NULL OR job.job_type = ?)
       AND (? IS NULL OR JSON_CONTAINS(job.locks, JSON_QUOTE(?)))
       AND (? IS NULL OR JSON_CONTAINS(job.clusters, ?) OR JSON_CONTAINS(job.locks, JSON_QUOTE(CONCAT('cluster:', ?))))
       AND (? IS NULL OR (JSON_LENGTH(job.clusters) > 0 AND JSON_CONTAINS(?, job.clusters)))
     ORDER BY job.job_id DESC LIMIT ?`,
    // As text, because the driver sends numbers as floating point, which LIMIT does not accept.
    [
      ...[before, status, jobType, lock].flatMap((value) => [value, value]),
      cluster,
      cluster,
      cluster,
      clusters,
      clusters,
      String(filter.limit),
    ],
    parseJobId,
  );
}

/**
 * Deletes jobs that ended more than `days` ago, oldest first, with their steps, events and idempotency keys;
 * at most `limit`. A job stays while it has work scheduled.
 * @returns the number of deleted jobs
 */
export async function forgetEndedJobs(
  sql: Sql,
  { days, limit }: { readonly days: number; readonly limit: number },
): Promise<number> {
  const old = await sql.rows(
    `SELECT job_id FROM kluster_jobs
      WHERE phase = 'ended' AND ended_at < UTC_TIMESTAMP(3) - INTERVAL ROUND(? * 864e2) SECOND
        AND NOT EXISTS (SELECT 1 FROM cluster_scheduler_jobs AS later WHERE later.job_id = kluster_jobs.job_id AND status <> 'done')
      ORDER BY job_id LIMIT ?`,
    [String(days), String(limit)],
    parseJobId,
  );
  for (const id of old) {
    await sql.execute('DELETE FROM kluster_job_events WHERE job_id = ?', [id]);
    await sql.execute('DELETE FROM kluster_job_steps WHERE job_id = ?', [id]);
    await sql.execute('DELETE FROM kluster_jobs WHERE job_id = ?', [id]);
    await sql.execute('DELETE FROM cluster_general_job_log WHERE id = ?', [id]);
  }
  await sql.execute(
    `DELETE FROM cluster_general_job_log
      WHERE job_type IN (?, ?) AND when_ended < UTC_TIMESTAMP(6) - INTERVAL ROUND(? * 864e2) SECOND`,
    [...Object.values(shownBackupJobs), String(days)],
  );
  return old.length;
}

/** The newest retry of a job. */
export async function latestRetryOf(sql: Sql, job: JobId): Promise<JobId | undefined> {
  return await firstRow(
    sql,
    'SELECT job_id FROM kluster_jobs WHERE retry_of = ? ORDER BY job_id DESC LIMIT 1',
    [job],
    parseJobId,
  );
}

/** The stored request, without secrets. */
export async function requestOf(sql: Sql, job: JobId): Promise<Json | undefined> {
  return await firstRow(sql, 'SELECT job_info FROM cluster_general_job_log WHERE id = ?', [job], (row) => {
    return JSON.parse(textOf(row, 'job_info')) as Json;
  });
}

export async function eventsAfter(
  sql: Sql,
  job: JobId,
  page: { readonly after: number; readonly limit: number },
): Promise<readonly StoredEvent[]> {
  return await sql.rows(
    `SELECT sequence, at, event FROM kluster_job_events WHERE job_id = ? AND sequence > ?
     ORDER BY sequence LIMIT ?`,
    [job, page.after, String(page.limit)],
    parseEvent,
  );
}
