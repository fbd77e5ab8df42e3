import type { JobId } from '../../base/core/ids.ts';
import type { HostPort } from '../../base/core/model.ts';
import { numberOf, textOf, type Sql } from './database/sql.ts';
import { parseJobId } from './job-records.ts';

/** A storage node that a job will rebuild or delete. */
export interface Removal extends HostPort {
  readonly job: JobId;
}

/** Of the jobs that are older than this one, and still wait. */
export function removalsBefore(sql: Sql, job: JobId): Promise<readonly Removal[]> {
  return sql.rows(
    `SELECT job.job_id, node.hostaddr, node.port FROM kluster_jobs AS job,
            JSON_TABLE(COALESCE(job.paras->'$.rb_nodes', JSON_ARRAY(job.paras->'$')), '$[*]'
                       COLUMNS (hostaddr varchar(255) PATH '$.hostaddr', port int PATH '$.port')) AS node
      WHERE job.phase = 'queued' AND job.job_type IN ('rebuild_node', 'delete_node') AND job.job_id < ?`,
    [job],
    (row) => ({ job: parseJobId(row), hostaddr: textOf(row, 'hostaddr'), port: numberOf(row, 'port') }),
  );
}
