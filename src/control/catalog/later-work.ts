import type { TSchema, Static } from 'typebox';
import Value from 'typebox/value';
import { clusterId, jobId, metadataClusterId, type ClusterId, type JobId } from '../../base/core/ids.ts';
import { firstRow, numberOf, textOf, type Sql, type SqlRow } from './database/sql.ts';

export type LaterStatus = 'not_started' | 'ongoing' | 'done' | 'failed';

/** Remaining work of a job that has ended. */
export interface Later<Info> {
  readonly job: JobId;
  readonly clusterId: ClusterId;
  readonly status: LaterStatus;
  readonly info: Info;
}

/** One kind of rows in `cluster_scheduler_jobs`, the public table of scheduled work. */
export class LaterWork<Schema extends TSchema> {
  readonly #kind: string;
  readonly #schema: Schema;

  constructor(kind: string, schema: Schema) {
    this.#kind = kind;
    this.#schema = schema;
  }

  /**
   * Can be repeated for the same job.
   * @param memo description for people
   */
  async insert(
    sql: Sql,
    { job, clusterId: cluster, info }: Omit<Later<Static<Schema>>, 'status'>,
    memo: string,
  ): Promise<void> {
    const there = await sql.rows(
      'SELECT 1 FROM cluster_scheduler_jobs WHERE job_type = ? AND job_id = ?',
      [this.#kind, job],
      () => true,
    );
    if (there.length > 0) return;
    await sql.execute(
      `INSERT INTO cluster_scheduler_jobs (job_id, cluster_id, job_type, memo, job_info) VALUES (?, ?, ?, ?, ?)`,
      // The public column is unsigned.
      [job, cluster === metadataClusterId ? null : cluster, this.#kind, memo, JSON.stringify(info)],
    );
  }

  /** Like `insert`, but replaces the earlier description of the same work. */
  async replace(sql: Sql, later: Omit<Later<Static<Schema>>, 'status'>, memo: string): Promise<void> {
    await sql.execute('DELETE FROM cluster_scheduler_jobs WHERE job_type = ? AND job_id = ?', [
      this.#kind,
      later.job,
    ]);
    await this.insert(sql, later, memo);
  }

  /** Undefined if the work is done or was never scheduled. */
  async find(sql: Sql, job: JobId): Promise<Later<Static<Schema>> | undefined> {
    return firstRow(sql, `${select} AND job_id = ?`, [this.#kind, job], (row) => this.#parse(row));
  }

  /** All work that is not done. */
  async list(sql: Sql): Promise<readonly Later<Static<Schema>>[]> {
    return sql.rows(select, [this.#kind], (row) => this.#parse(row));
  }

  async setStatus(sql: Sql, job: JobId, status: LaterStatus, memo: string): Promise<void> {
    const hasEnded = status === 'done' || status === 'failed';
    await sql.execute(
      `UPDATE cluster_scheduler_jobs SET status = ?, memo = ?, when_ended = IF(?, UTC_TIMESTAMP(6), NULL)
        WHERE job_type = ? AND job_id = ?`,
      [status, memo, hasEnded, this.#kind, job],
    );
  }

  #parse(row: SqlRow): Later<Static<Schema>> {
    return {
      job: jobId(numberOf(row, 'job_id')),
      clusterId: row['cluster_id'] === null ? metadataClusterId : clusterId(numberOf(row, 'cluster_id')),
      status: statusOf(textOf(row, 'status')),
      info: Value.Parse(this.#schema, JSON.parse(textOf(row, 'job_info'))),
    };
  }
}

const select = `SELECT job_id, cluster_id, status, job_info FROM cluster_scheduler_jobs WHERE job_type = ? AND status <> 'done'`;

function statusOf(text: string): LaterStatus {
  if (text === 'not_started' || text === 'ongoing' || text === 'done' || text === 'failed') return text;
  throw new TypeError(`cluster_scheduler_jobs has the status ${text}`);
}
