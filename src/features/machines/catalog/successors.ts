import type { JobId } from '../../../base/core/ids.ts';
import { textOf, type Sql } from '../../../control/catalog/database/sql.ts';

/** The idempotency key of the job that makes the successor of an instance. */
export const successorKey = (instance: string, parent: JobId): string =>
  `successor:${instance}:job${String(parent)}`;

/** The instances that earlier replacements have made as successors, by the id of the old instance. */
export async function earlierSuccessors(sql: Sql): Promise<ReadonlyMap<string, string>> {
  return new Map(
    await sql.rows(
      `SELECT SUBSTRING_INDEX(SUBSTRING_INDEX(idempotency_key, ':', 2), ':', -1) AS instance,
              COALESCE(prepared ->> '$.promised[0].instanceId', '') AS successor
         FROM kluster_jobs
        WHERE idempotency_key LIKE 'successor:%' AND phase = 'ended' AND error IS NULL ORDER BY job_id`,
      [],
      (row) => [textOf(row, 'instance'), textOf(row, 'successor')] as const,
    ),
  );
}
