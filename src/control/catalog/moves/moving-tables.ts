import { jobId, type ClusterId, type JobId } from '../../../base/core/ids.ts';
import { numberOf, textOf, type Sql } from '../database/sql.ts';

/** A table that a job moves, with its names in MySQL. */
export interface TableOnTheMove {
  readonly job: JobId;
  readonly database: string;
  readonly table: string;
}

/** The tables that unfinished jobs are moving to another shard. Compute nodes refuse DDL for the same tables. */
export function tablesOnTheMove(sql: Sql, cluster: ClusterId): Promise<readonly TableOnTheMove[]> {
  return sql.rows(
    'SELECT job_id, table_database, table_name FROM kluster_all_moving_tables WHERE cluster_id = ? ORDER BY job_id',
    [cluster],
    (row) => ({
      job: jobId(numberOf(row, 'job_id')),
      database: textOf(row, 'table_database'),
      table: textOf(row, 'table_name'),
    }),
  );
}
