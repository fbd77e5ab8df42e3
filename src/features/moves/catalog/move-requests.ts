import { clusterId, jobId, type ClusterId, type JobId } from '../../../base/core/ids.ts';
import { numberOf, textOf, textOrNull, type Sql } from '../../../control/catalog/database/sql.ts';

/** A move that a compute node has asked for, because of `ALTER TABLE … SET (shard = …)`. */
export interface MoveRequest {
  readonly token: string;
  readonly cluster: ClusterId;
  readonly source: number;
  readonly target: number;
  /** As `database.schema.table`. */
  readonly table: string;
  /** Null: it has no job yet. */
  readonly job: JobId | null;
  /** Whether it was made so long ago that nobody waits for an answer any more. */
  readonly isOld: boolean;
}

/** Less than ACCEPT_MILLISECONDS in `compute/src/definitions/tables/ddl_move.c`. */
const acceptSeconds = 45;

/** The requests without an end, oldest first. */
export function openMoveRequests(sql: Sql): Promise<readonly MoveRequest[]> {
  return sql.rows(
    `SELECT token, cluster_id, source_shard, target_shard, table_name, job_id,
            asked_at < CURRENT_TIMESTAMP(3) - INTERVAL ${String(acceptSeconds)} SECOND AS is_old
       FROM kluster_all_move_requests
      WHERE state IN ('asked', 'moving') ORDER BY asked_at`,
    [],
    (row) => ({
      token: textOf(row, 'token'),
      cluster: clusterId(numberOf(row, 'cluster_id')),
      source: numberOf(row, 'source_shard'),
      target: numberOf(row, 'target_shard'),
      table: textOf(row, 'table_name'),
      job: textOrNull(row, 'job_id') === null ? null : jobId(numberOf(row, 'job_id')),
      isOld: numberOf(row, 'is_old') === 1,
    }),
  );
}

export async function beginRequestedMove(
  sql: Sql,
  { token }: Pick<MoveRequest, 'token'>,
  job: JobId,
): Promise<void> {
  await sql.execute("UPDATE kluster_all_move_requests SET state = 'moving', job_id = ? WHERE token = ?", [
    job,
    token,
  ]);
}

/** @param failure why the tables were not moved; null if they were */
export async function endMoveRequest(
  sql: Sql,
  { token }: Pick<MoveRequest, 'token'>,
  failure: string | null,
): Promise<void> {
  await sql.execute('UPDATE kluster_all_move_requests SET state = ?, message = ? WHERE token = ?', [
    failure === null ? 'done' : 'failed',
    failure ?? '',
    token,
  ]);
}
