/** The rows that the follower has written to the metadata of a standby. */
import { firstRow, numberOf, textOf, type Sql } from '../../../control/catalog/database/sql.ts';
import { definitionLogTable } from '../../../control/catalog/logs/cluster-logs.ts';
import type { SharedSequence } from '../../../base/core/definition-rows.ts';
import type { ClusterId } from '../../../base/core/ids.ts';
import { quoteIdentifier } from '../../../base/engines/mysql/session/quote.ts';
import { followedNode } from '../core/metadata-log.ts';

export interface FollowedMove {
  readonly job: number;
  /** JSON. */
  readonly plan: string;
  readonly hasEnded: boolean;
  /** Whether the DDL log has its switch. */
  readonly isFinal: boolean;
}

interface NamedCluster {
  readonly id: ClusterId;
  readonly name: string;
}

export function followedMoves(sql: Sql, { id, name }: NamedCluster): Promise<readonly FollowedMove[]> {
  return sql.rows(
    `SELECT job_id, plan, has_ended, has_ended OR EXISTS (SELECT 1 FROM ${quoteIdentifier(definitionLogTable(name))}
              WHERE txn_id = JSON_VALUE(plan, '$.token' RETURNING UNSIGNED)) AS is_final
       FROM kluster_all_followed_moves WHERE cluster_id = ? ORDER BY job_id`,
    [id],
    (row) => ({
      job: numberOf(row, 'job_id'),
      plan: textOf(row, 'plan'),
      hasEnded: numberOf(row, 'has_ended') === 1,
      isFinal: numberOf(row, 'is_final') === 1,
    }),
  );
}

/** Holders undo the DDL of the primary's unfinished transactions when the cluster opens. */
export async function endFollowing(sql: Sql, cluster: ClusterId): Promise<void> {
  const its = 'WHERE cluster_id = ? AND comp_id = ?';
  await sql.execute(`DELETE FROM kluster_all_lockers ${its} AND NOT defines`, [cluster, followedNode]);
  await sql.execute(`UPDATE kluster_all_lockers SET abandoned = 1 ${its}`, [cluster, followedNode]);
  await sql.execute('DELETE FROM kluster_all_followed_moves WHERE cluster_id = ?', [cluster]);
}

export async function lockSequences(
  sql: Sql,
  cluster: ClusterId,
): Promise<ReadonlyMap<string, SharedSequence>> {
  const rows = await sql.rows(
    `SELECT id, CAST(next_value AS CHAR) AS next_value, exhausted FROM kluster_all_shared_sequences
      WHERE cluster_id = ? FOR UPDATE`,
    [cluster],
    (row) => ({
      id: textOf(row, 'id'),
      next_value: textOf(row, 'next_value'),
      exhausted: textOf(row, 'exhausted'),
    }),
  );
  return new Map(rows.map((row) => [row.id, row]));
}

export async function storeSequences(
  sql: Sql,
  cluster: ClusterId,
  sequences: readonly SharedSequence[],
): Promise<void> {
  await sql.execute(
    `REPLACE INTO kluster_all_shared_sequences (cluster_id, id, next_value, exhausted)
     SELECT ?, id, next_value, exhausted FROM JSON_TABLE(?, '$[*]' COLUMNS (
       id VARCHAR(255) CHARACTER SET utf8mb4 PATH '$.id', next_value VARCHAR(20) PATH '$.next_value',
       exhausted VARCHAR(1) PATH '$.exhausted')) AS given`,
    [cluster, JSON.stringify(sequences)],
  );
}

/** For a cluster whose compute nodes are made again. The next entries still get higher ids. */
export async function removeDefinitions(sql: Sql, { id, name }: NamedCluster): Promise<void> {
  await sql.execute(`DELETE FROM ${quoteIdentifier(definitionLogTable(name))}`);
  const tables = [
    'ddl_intents',
    'ddl_snapshots',
    'lockers',
    'lock_answers',
    'shared_sequences',
    'followed_moves',
    'statistics',
    'table_counts',
  ];
  for (const table of tables)
    await sql.execute(`DELETE FROM kluster_all_${table} WHERE cluster_id = ?`, [id]);
  await sql.execute('UPDATE kluster_all_ddl_progress SET op_id = 0 WHERE cluster_id = ?', [id]);
}

/** Adds entries of the manager to the DDL log, unless the last of them is there. */
export async function appendStatements(
  sql: Sql,
  { name, superuser }: { readonly name: string; readonly superuser: string },
  statements: readonly string[],
): Promise<void> {
  const log = quoteIdentifier(definitionLogTable(name));
  if (await firstRow(sql, `SELECT 1 FROM ${log} WHERE sql_src = ?`, [statements.at(-1) ?? ''], () => true))
    return;
  for (const statement of statements) {
    await sql.execute(
      `INSERT INTO ${log} (objname, db_name, schema_name, user_name, role_name, search_path, optype, objtype, sql_src,
                           sql_storage_node, target_shard_id, initiator, txn_id)
       VALUES ('', 'postgres', '', ?, ?, 'public', 'others', 'role_or_group', ?, '', 0, 0, 0)`,
      [superuser, superuser, statement],
    );
  }
}
