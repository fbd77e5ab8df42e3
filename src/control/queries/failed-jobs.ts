import { numberOf, textOf, type Sql } from '../catalog/database/sql.ts';
import { isJsonObject, type JsonObject } from '../../base/core/json.ts';

export interface FailedJob {
  readonly id: number;
  readonly jobType: string;
  readonly clusterId: number | null;
  /** Without secrets. */
  readonly paras: JsonObject;
  readonly error: string;
}

/** Only the newest jobs, so that the query stays fast. */
const newest = 1000;
const hours = 24;

/** Jobs that have failed lately and were not retried. A cancelled job has not failed. */
export function failedJobs(sql: Sql): Promise<readonly FailedJob[]> {
  return sql.rows(
    `SELECT job.job_id, job_type, paras, error ->> '$.message' AS message,
            COALESCE((SELECT MIN(SUBSTRING(held.name, 9)) FROM JSON_TABLE(locks, '$[*]' COLUMNS (name VARCHAR(255) PATH '$')) AS held
                       WHERE held.name LIKE 'cluster:%'), 0) AS cluster_id
       FROM kluster_jobs AS job
      WHERE job.job_id > (SELECT COALESCE(MAX(job_id), 0) FROM kluster_jobs) - ${String(newest)}
        AND phase = 'ended' AND JSON_VALUE(error, '$.kind') <> 'job_cancelled'
        AND ended_at > UTC_TIMESTAMP(3) - INTERVAL ${String(hours)} HOUR
        AND NOT EXISTS (SELECT 1 FROM kluster_jobs AS again WHERE again.retry_of = job.job_id)
      ORDER BY job.job_id`,
    [],
    (row) => {
      const paras: unknown = JSON.parse(textOf(row, 'paras'));
      return {
        id: numberOf(row, 'job_id'),
        jobType: textOf(row, 'job_type'),
        clusterId: Number(textOf(row, 'cluster_id')) || null,
        paras: isJsonObject(paras) ? paras : {},
        error: textOf(row, 'message'),
      };
    },
  );
}
