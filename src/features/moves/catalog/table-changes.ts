import {
  firstRow,
  numberOf,
  textOf,
  textOrNull,
  type Sql,
  type SqlRow,
} from '../../../control/catalog/database/sql.ts';
import {
  clusterId,
  computeNodeId,
  type ClusterId,
  type ComputeNodeId,
  type JobId,
} from '../../../base/core/ids.ts';

/** A long DDL statement on a compute node. */
export interface TableChange {
  readonly token: string;
  readonly cluster: ClusterId;
  readonly comp: ComputeNodeId;
  readonly pid: number;
  readonly database: string;
  readonly table: string;
  readonly user: string;
  /** Null: the statement needs no orders. */
  readonly mailbox: number | null;
  /** running, done, failed */
  readonly state: string;
  readonly phase: string;
  readonly rowsDone: number;
  /** An estimate; 0 if there is none. */
  readonly rowsTotal: number;
  readonly ageMs: number;
  /** Since the last sign of life. */
  readonly silentMs: number;
}

/** As SILENT_SECONDS in `compute/src/remote/statements/progress.c`: then the statement counts as dead. */
export const silentSeconds = 60;

const select = `
  SELECT token, cluster_id, comp_id, pid, db_name, table_name, user_name, mailbox, state, phase, rows_done, rows_total,
         TIMESTAMPDIFF(MICROSECOND, started_at, NOW(3)) DIV 1000 AS age_ms,
         TIMESTAMPDIFF(MICROSECOND, seen_at, NOW(3)) DIV 1000 AS silent_ms
    FROM kluster_all_table_changes`;
/** MySQL would compare the text of a token as a floating-point number. */
const hasToken = 'token = CAST(? AS UNSIGNED)';

const parse = (row: SqlRow): TableChange => ({
  token: textOf(row, 'token'),
  cluster: clusterId(numberOf(row, 'cluster_id')),
  comp: computeNodeId(numberOf(row, 'comp_id')),
  pid: numberOf(row, 'pid'),
  database: textOf(row, 'db_name'),
  table: textOf(row, 'table_name'),
  user: textOf(row, 'user_name'),
  mailbox: textOrNull(row, 'mailbox') === null ? null : numberOf(row, 'mailbox'),
  state: textOf(row, 'state'),
  phase: textOf(row, 'phase'),
  rowsDone: numberOf(row, 'rows_done'),
  rowsTotal: numberOf(row, 'rows_total'),
  ageMs: numberOf(row, 'age_ms'),
  silentMs: numberOf(row, 'silent_ms'),
});

export const findTableChange = (sql: Sql, token: string): Promise<TableChange | undefined> =>
  firstRow(sql, `${select} WHERE ${hasToken}`, [token], parse);

export const changesWithoutJob = (sql: Sql): Promise<readonly TableChange[]> =>
  sql.rows(
    `${select} WHERE state = 'running' AND job_id IS NULL AND seen_at > NOW(3) - INTERVAL ${String(silentSeconds)} SECOND`,
    [],
    parse,
  );

export async function assignJob(sql: Sql, token: string, job: JobId): Promise<void> {
  await sql.execute(`UPDATE kluster_all_table_changes SET job_id = ? WHERE ${hasToken}`, [job, token]);
}

/** For a statement that is running, but too busy to tell. */
export async function markAlive(sql: Sql, token: string): Promise<void> {
  await sql.execute(`UPDATE kluster_all_table_changes SET seen_at = NOW(3) WHERE ${hasToken}`, [token]);
}

/** For a statement that has ended without telling. */
export async function markDead(sql: Sql, token: string): Promise<void> {
  await sql.execute(
    `UPDATE kluster_all_table_changes SET state = 'failed' WHERE ${hasToken} AND state = 'running'`,
    [token],
  );
}

/** Tells the statement that its job ends. @param failure null: the job was cancelled, unless a failure is known */
export async function stopTableChange(sql: Sql, token: string, failure: string | null): Promise<void> {
  await sql.execute(
    `UPDATE kluster_all_table_changes SET failure = COALESCE(failure, ?), is_cancelled = failure IS NULL WHERE ${hasToken}`,
    [failure, token],
  );
}
