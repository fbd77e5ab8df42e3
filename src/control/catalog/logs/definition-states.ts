import { clusterId, computeNodeId, type ClusterId, type ComputeNodeId } from '../../../base/core/ids.ts';
import { quoteIdentifier } from '../../../base/engines/mysql/session/quote.ts';
import { numberOf, textOf, textOrNull } from '../../../base/engines/sql.ts';
import type { Sql } from '../database/sql.ts';
import { definitionLogTable } from './cluster-logs.ts';

/** What a compute node reports about its definitions, and what the manager has found. */
export interface DefinitionState {
  readonly clusterId: ClusterId;
  readonly id: ComputeNodeId;
  readonly hostaddr: string;
  readonly port: number;
  /** Of the extension. */
  readonly version: string;
  readonly applied: number;
  /** The entry that it cannot apply; 0: none. */
  readonly stoppedAt: number;
  readonly localChanges: number;
  readonly difference: string | null;
}

export function definitionStates(sql: Sql, cluster?: ClusterId): Promise<readonly DefinitionState[]> {
  return sql.rows(
    `SELECT cluster_id, comp_id, hostaddr, port, COALESCE(extension_version, '1.0') AS version, op_id, stopped_at, local_changes, difference
       FROM kluster_all_ddl_progress JOIN comp_nodes ON id = comp_id AND db_cluster_id = cluster_id
      WHERE status NOT IN ('creating', 'deleted') AND (? IS NULL OR cluster_id = ?) ORDER BY comp_id`,
    [cluster ?? null, cluster ?? null],
    (row) => ({
      clusterId: clusterId(numberOf(row, 'cluster_id')),
      id: computeNodeId(numberOf(row, 'comp_id')),
      hostaddr: textOf(row, 'hostaddr'),
      port: numberOf(row, 'port'),
      version: textOf(row, 'version'),
      applied: numberOf(row, 'op_id'),
      stoppedAt: numberOf(row, 'stopped_at'),
      localChanges: numberOf(row, 'local_changes'),
      difference: textOrNull(row, 'difference'),
    }),
  );
}

export async function recordDifference(
  sql: Sql,
  node: Pick<DefinitionState, 'clusterId' | 'id'>,
  difference: string | null,
): Promise<void> {
  await sql.execute(
    'UPDATE kluster_all_ddl_progress SET difference = LEFT(?, 4000) WHERE cluster_id = ? AND comp_id = ?',
    [difference, node.clusterId, node.id],
  );
}

/** The compute node that has run the last DDL statement. */
export async function lastAuthor(sql: Sql, clusterName: string): Promise<number | undefined> {
  const log = quoteIdentifier(definitionLogTable(clusterName));
  return (
    await sql.rows(`SELECT initiator FROM ${log} ORDER BY id DESC LIMIT 1`, [], (row) =>
      numberOf(row, 'initiator'),
    )
  )[0];
}
