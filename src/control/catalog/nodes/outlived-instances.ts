import type { JobId } from '../../../base/core/ids.ts';
import { textOf, type Sql } from '../database/sql.ts';

/** The instances whose successors a job of the type replace_machine has completed. The keys of its child jobs name them. */
export const outlivedInstances = (sql: Sql, replacement: JobId): Promise<readonly string[]> =>
  sql.rows(
    `SELECT SUBSTRING_INDEX(SUBSTRING_INDEX(idempotency_key, ':', 2), ':', -1) AS instance FROM kluster_jobs
      WHERE idempotency_key LIKE 'successor:%' AND job_id > ? AND phase = 'ended' AND error IS NULL`,
    [replacement],
    (row) => textOf(row, 'instance'),
  );
