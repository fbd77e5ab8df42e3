import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { ClusterId, JobId, ShardId } from '../../../base/core/ids.ts';
import type { EarlierMove } from '../core/move-duration.ts';
import { quoteIdentifier } from '../../../base/engines/mysql/session/quote.ts';
import type { Catalog } from '../../../control/catalog/catalog.ts';
import { definitionLogTable } from '../../../control/catalog/logs/cluster-logs.ts';
import { metadataPurpose } from '../../../control/catalog/compute-access.ts';
import { clusterScope } from '../../../control/catalog/trust/credentials.ts';
import { definitionsLock, lockSettledDefinitions } from '../../../control/catalog/logs/definitions-lock.ts';
import { firstRow, numberOf, textOf, type Sql } from '../../../control/catalog/database/sql.ts';
import { withOthers } from '../../../control/catalog/database/with-others.ts';

/** Stages of a move, as spelled in the public table. */
export type MoveStage =
  | 'not_started'
  | 'dumped'
  | 'transmitted'
  | 'loaded'
  | 'caught_up'
  | 'renamed'
  | 'rerouted'
  | 'done'
  | 'failed';

export interface RecordedMove {
  readonly job: JobId;
  readonly tables: readonly string[];
  readonly source: ShardId;
  readonly target: ShardId;
  /** Whether files or rows are copied. */
  readonly way: 'physical' | 'logical';
}

/** Adds a row to `table_move_jobs`, which consoles read. The row has the id of its job. */
export async function recordMove(
  sql: Sql,
  { job, tables, source, target, way }: RecordedMove,
): Promise<void> {
  await sql.execute(
    `INSERT INTO table_move_jobs (id, table_list, src_shard, dest_shard, tab_file_format) VALUES (?, ?, ?, ?, ?)
     ON DUPLICATE KEY UPDATE status = 'not_started', stage = 'not_started', when_ended = NULL`,
    [job, tables.join(','), source, target, way],
  );
  // Consoles use this column to find the row.
  await sql.execute('UPDATE cluster_general_job_log SET related_id = ? WHERE id = ?', [String(job), job]);
}

/** Whether files or rows are copied now. */
export async function wayOfMove(sql: Sql, job: JobId): Promise<RecordedMove['way']> {
  const way = await firstRow(
    sql,
    'SELECT tab_file_format AS way FROM table_move_jobs WHERE id = ?',
    [job],
    (row) => textOf(row, 'way'),
  );
  return way === 'logical' ? 'logical' : 'physical';
}

/** From now on rows are copied, although files were intended. */
export async function copyRowsInstead(sql: Sql, job: JobId): Promise<void> {
  await sql.execute("UPDATE table_move_jobs SET tab_file_format = 'logical' WHERE id = ?", [job]);
}

export async function setMoveStage(sql: Sql, job: JobId, stage: MoveStage): Promise<void> {
  const hasEnded = stage === 'done' || stage === 'failed';
  await sql.execute(
    `UPDATE table_move_jobs SET status = ?, stage = IF(? = 'failed', stage, ?), when_ended = IF(?, UTC_TIMESTAMP(6), NULL) WHERE id = ?`,
    [stage, stage, stage, hasEnded, job],
  );
}

/** The last successful moves between existing shards. */
export function lastMoves(sql: Sql, limit: number): Promise<readonly EarlierMove[]> {
  return sql.rows(
    `SELECT TIMESTAMPDIFF(MICROSECOND, started_at, ended_at) DIV 1000 AS ms,
            (SELECT COALESCE(SUM(moved.bytes), 0)
               FROM JSON_TABLE(prepared, '$.tables[*]' COLUMNS (bytes BIGINT UNSIGNED PATH '$.bytes')) AS moved) AS bytes
       FROM kluster_jobs
      WHERE job_type = 'expand_cluster' AND phase = 'ended' AND error IS NULL AND prepared IS NOT NULL
        AND started_at IS NOT NULL
      ORDER BY job_id DESC LIMIT ?`,
    [String(limit)],
    (row) => ({ ms: numberOf(row, 'ms'), bytes: numberOf(row, 'bytes') }),
  );
}

export interface RoutedCluster {
  readonly id: ClusterId;
  readonly name: string;
  /** Superuser of the compute nodes, which executes the entries. */
  readonly superuser: string;
  /** Unique id of this definition. */
  readonly token: string;
}

export interface HeldDefinitions {
  /** The last entry of the definitions log. */
  readonly newest: number;
  /**
   * Appends entries that assign tables to another shard. The change is final when this transaction is
   * committed.
   * @param ready called once before the commit, with the last entry. If it fails, nothing is appended
   * @returns the last entry
   */
  append(
    entries: readonly { readonly database: string; readonly source: string }[],
    ready: (entry: number) => Promise<void>,
  ): Promise<number>;
}

/** A new value for `RoutedCluster.token`. */
export async function newMoveToken(sql: Sql): Promise<string> {
  const token = await firstRow(sql, 'SELECT UUID_SHORT() AS token', [], (row) => textOf(row, 'token'));
  return token ?? '';
}

/** The log entry of a move; null if there is none. Waits for a running transaction that may add it. */
export async function findReroute(sql: Sql, { name, token }: RoutedCluster): Promise<number | null> {
  const entry = await firstRow(
    sql,
    `SELECT COALESCE(MAX(id), 0) AS id FROM (
       SELECT id FROM ${quoteIdentifier(definitionLogTable(name))} WHERE txn_id = ? FOR SHARE) AS found`,
    [token],
    (row) => numberOf(row, 'id'),
  );
  return entry === undefined || entry === 0 ? null : entry;
}

/**
 * Runs `work` while schema changes are locked in the cluster.
 * @throws KlusterError cluster_has_definitions
 */
export async function holdingDefinitionLog<T>(
  { database, credentials }: Pick<Catalog, 'database' | 'credentials'>,
  cluster: RoutedCluster,
  signal: AbortSignal,
  work: (held: HeldDefinitions) => Promise<T>,
): Promise<T> {
  const account = (await credentials.read(clusterScope(cluster.id), signal)).get(metadataPurpose);
  if (account === undefined)
    throw new KlusterError('metadata', `${cluster.name} has no ${metadataPurpose} account in the catalog`);
  const lock = definitionsLock(account.password);
  const log = quoteIdentifier(definitionLogTable(cluster.name));
  return withOthers((others) =>
    database.administer(async (session) => {
      const connection = await lockSettledDefinitions(session, cluster, lock);
      const newest = await database.read((sql) => newestEntry(sql, log), signal);
      const append: HeldDefinitions['append'] = (entries, ready) =>
        withOthers((meanwhile) => {
          let isReady: Promise<void> | undefined;
          return database.write(async (sql) => {
            for (const { database: home, source } of entries) {
              const { affectedRows } = await sql.execute(
                `INSERT INTO ${log} (objname, db_name, schema_name, user_name, role_name, search_path, optype, objtype, sql_src,
                                     sql_storage_node, target_shard_id, initiator, txn_id)
                 SELECT '', ?, '', ?, ?, 'pg_catalog', 'remap_shardid', 'table', ?, '', 0, 0, ? FROM DUAL
                  WHERE IS_USED_LOCK(?) = ?`,
                [home, cluster.superuser, cluster.superuser, source, cluster.token, lock, connection],
              );
              if (affectedRows === 0)
                throw new KlusterError(
                  'cluster_has_definitions',
                  `DDL may have changed the tables of ${cluster.name}`,
                );
            }
            const entry = await newestEntry(sql, log);
            // Once, although a failover of the metadata cluster repeats this transaction.
            isReady ??= meanwhile(() => ready(entry));
            await isReady;
            return entry;
          }, signal);
        });
      return others(() => work({ newest, append }));
    }, signal),
  );
}

async function newestEntry(sql: Sql, log: string): Promise<number> {
  const newest = await firstRow(sql, `SELECT COALESCE(MAX(id), 0) AS id FROM ${log}`, [], (row) =>
    numberOf(row, 'id'),
  );
  return newest ?? 0;
}
