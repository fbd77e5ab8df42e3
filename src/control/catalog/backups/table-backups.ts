import Type from 'typebox';
import Value from 'typebox/value';
import { tableScopes, type TableScope } from '../../../base/core/parameters/table-name.ts';
import { clusterId, jobId, type ClusterId, type JobId } from '../../../base/core/ids.ts';
import { dateOf, oneOf } from '../database/columns.ts';
import { numberOf, textOf, textOrNull, type Sql, type SqlRow } from '../database/sql.ts';

export const tableBackupStates = ['ongoing', 'done', 'failed'] as const;

const Info = Type.Object({
  backup_type: Type.Unsafe<TableScope>({ type: 'string', enum: [...tableScopes] }),
  storage: Type.String(),
  is_encrypted: Type.Boolean(),
});

/** What logical_backup copies: a table, a schema or a database. Consoles read the same rows. */
export interface TableBackup {
  readonly clusterId: ClusterId;
  /** The name in requests, such as `postgres_$$_public.t1`. */
  readonly tables: string;
  readonly scope: TableScope;
  /** Time of the daily copy, `HH:MM:SS-HH:MM:SS`; empty without one. */
  readonly window: string;
  /** The last job that made a copy or tried to. */
  readonly job: JobId;
  readonly state: (typeof tableBackupStates)[number];
  /** Address of the compute node that has read the tables; empty while the job runs. */
  readonly host: string;
  /** Name of the backup storage; empty without a copy: in rows of earlier versions, and after `forget`. */
  readonly storage: string;
  readonly isEncrypted: boolean;
}

export interface StoredCopies extends TableBackup {
  readonly clusterName: string;
}

/** A name without its scope, from a row of an earlier version. */
function scopeOf(tables: string): TableScope {
  const schema = tables.split('_$$_')[1];
  if (schema === undefined) return 'db';
  return schema.includes('.') ? 'table' : 'schema';
}

function parse(row: SqlRow): TableBackup {
  const tables = textOf(row, 'db_table');
  const text = textOrNull(row, 'backup_info');
  const info = text === null ? null : Value.Parse(Info, JSON.parse(text));
  return {
    clusterId: clusterId(numberOf(row, 'cluster_id')),
    tables,
    scope: info?.backup_type ?? scopeOf(tables),
    window: textOrNull(row, 'backup_time') ?? '',
    job: jobId(numberOf(row, 'job_id')),
    state: oneOf(row, 'backup_state', tableBackupStates),
    host: textOrNull(row, 'execute_host') ?? '',
    storage: info?.storage ?? '',
    isEncrypted: info?.is_encrypted ?? false,
  };
}

const columns = `record.cluster_id, db_table, record.job_id, backup_time, backup_state, execute_host, backup_info`;

export class TableBackups {
  list(sql: Sql, cluster: ClusterId): Promise<readonly TableBackup[]> {
    return sql.rows(
      `SELECT ${columns} FROM cluster_logicalbackup_record AS record WHERE cluster_id = ? ORDER BY id`,
      [cluster],
      parse,
    );
  }

  /** Everything with a daily copy, and when the last copy was requested; null if that was long ago. */
  scheduled(sql: Sql): Promise<readonly (TableBackup & { readonly attemptedAt: Date | null })[]> {
    return sql.rows(
      `SELECT ${columns}, job.submitted_at AS attempted_at FROM cluster_logicalbackup_record AS record
         JOIN db_clusters ON db_clusters.id = record.cluster_id
         LEFT JOIN kluster_jobs AS job ON job.job_id = record.job_id
        WHERE backup_time <> '' ORDER BY record.id`,
      [],
      (row) => ({
        ...parse(row),
        attemptedAt: textOrNull(row, 'attempted_at') === null ? null : dateOf(row, 'attempted_at'),
      }),
    );
  }

  /** Everything of existing clusters that has copies in this backup storage. */
  inStorage(sql: Sql, storage: string): Promise<readonly StoredCopies[]> {
    return sql.rows(
      `SELECT ${columns}, db_clusters.name AS cluster_name FROM cluster_logicalbackup_record AS record
         JOIN db_clusters ON db_clusters.id = record.cluster_id
        WHERE JSON_UNQUOTE(JSON_EXTRACT(backup_info, '$.storage')) = ? ORDER BY record.id`,
      [storage],
      (row) => ({ ...parse(row), clusterName: textOf(row, 'cluster_name') }),
    );
  }

  /** Records that the copies are gone. A daily copy stays, and counts as failed, so that a new one is made soon. */
  async forget(sql: Sql, backup: TableBackup): Promise<void> {
    if (backup.window === '') await this.remove(sql, backup);
    else await this.put(sql, { ...backup, state: 'failed', storage: '' });
  }

  /** Replaces the row of the same tables. */
  async put(sql: Sql, backup: TableBackup): Promise<void> {
    await this.remove(sql, backup);
    const { clusterId: cluster, tables, scope, window, job, state, host, storage, isEncrypted } = backup;
    const info = { backup_type: scope, storage, is_encrypted: isEncrypted };
    await sql.execute(
      `INSERT INTO cluster_logicalbackup_record
         (cluster_id, db_table, job_id, backup_time, backup_state, execute_host, backup_info)
       VALUES (?, ?, ?, ?, ?, ?, ?)`,
      [cluster, tables, job, window, state, host, JSON.stringify(info)],
    );
  }

  async remove(
    sql: Sql,
    { clusterId: cluster, tables }: Pick<TableBackup, 'clusterId' | 'tables'>,
  ): Promise<void> {
    // Exact, because the columns ignore upper and lower case.
    await sql.execute(
      'DELETE FROM cluster_logicalbackup_record WHERE cluster_id = ? AND CAST(db_table AS BINARY) = CAST(? AS BINARY)',
      [cluster, tables],
    );
  }
}
