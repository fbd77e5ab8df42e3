import Type from 'typebox';
import Value from 'typebox/value';
import { branchName, type GlobalTransaction } from '../../../base/core/global-transaction.ts';
import { quoteIdentifier } from '../../../base/engines/mysql/session/quote.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import { commitLogTable } from './cluster-logs.ts';
import { oneOf } from '../database/columns.ts';
import { firstRow, numberOf, textOf, type Sql } from '../database/sql.ts';

const ShardNumbers = Type.Array(Type.Integer());

const decisions = ['commit', 'abort'] as const;
export type Decision = (typeof decisions)[number];

/** An entry with a decision to commit. */
export interface CommitDecision {
  readonly id: bigint;
  readonly transaction: GlobalTransaction;
  readonly ageSeconds: number;
}

/** Which of these transactions have a decision to commit. Works on any server with a copy of the metadata. */
export async function decidedToCommit(
  session: SqlSession,
  clusterName: string,
  transactions: readonly GlobalTransaction[],
): Promise<readonly GlobalTransaction[]> {
  const found: GlobalTransaction[] = [];
  for (const transaction of transactions) {
    const rows = await session.rows(
      `SELECT id FROM ${quoteIdentifier(commitLogTable(clusterName))}
        WHERE comp_node_id = ? AND txn_id = ? AND next_txn_cmd = 'commit'`,
      [transaction.compId, String(transaction.number)],
    );
    if (rows.length > 0) found.push(transaction);
  }
  return found;
}

interface DecisionTime {
  /** In µs since 1970. */
  readonly from: number;
  readonly until: number;
  /** Only transactions that wrote to this shard. */
  readonly shard?: number;
}

/**
 * The commits that were decided in a time range, each with the shards it wrote to. Works on any server with a
 * copy of the metadata.
 */
export async function writtenShards(
  session: SqlSession,
  clusterName: string,
  { from, until, shard }: DecisionTime,
): Promise<ReadonlyMap<string, readonly number[]>> {
  const rows = await session.rows(
    `SELECT comp_node_id, txn_id, COALESCE(written_shards, '[]') AS shards
       FROM ${quoteIdentifier(commitLogTable(clusterName))}
      WHERE next_txn_cmd = 'commit' AND prepare_ts BETWEEN FROM_UNIXTIME(? / 1e6) AND FROM_UNIXTIME(? / 1e6)
        AND (? IS NULL OR JSON_CONTAINS(written_shards, ?))`,
    [from, until, shard ?? null, String(shard ?? 0)],
  );
  return new Map(
    rows.map((row) => {
      const transaction = { compId: numberOf(row, 'comp_node_id'), number: BigInt(textOf(row, 'txn_id')) };
      return [branchName(transaction), Value.Parse(ShardNumbers, JSON.parse(textOf(row, 'shards')))] as const;
    }),
  );
}

/**
 * Decisions about transactions over several shards. The unique key allows only one decision per transaction:
 * the first one.
 */
export class CommitLog {
  /**
   * Decisions to commit after the given one, in order. Decisions to abort are never deleted: there are few,
   * and a suspended compute node may ask for them much later.
   */
  commitsAfter(
    sql: Sql,
    clusterName: string,
    { after, limit }: { readonly after: bigint; readonly limit: number },
  ): Promise<readonly CommitDecision[]> {
    return sql.rows(
      `SELECT id, comp_node_id, txn_id, TIMESTAMPDIFF(SECOND, prepare_ts, CURRENT_TIMESTAMP) AS age
         FROM ${quoteIdentifier(commitLogTable(clusterName))}
        WHERE id > ? AND next_txn_cmd = 'commit' ORDER BY id LIMIT ?`,
      [String(after), String(limit)],
      (row) => ({
        id: BigInt(textOf(row, 'id')),
        transaction: { compId: numberOf(row, 'comp_node_id'), number: BigInt(textOf(row, 'txn_id')) },
        ageSeconds: numberOf(row, 'age'),
      }),
    );
  }

  async forget(sql: Sql, clusterName: string, decisions: readonly CommitDecision[]): Promise<void> {
    for (const { id, transaction } of decisions) {
      await sql.execute(
        `DELETE FROM ${quoteIdentifier(commitLogTable(clusterName))}
          WHERE id = ? AND comp_node_id = ? AND txn_id = ?`,
        [String(id), transaction.compId, transaction.number],
      );
    }
  }

  /**
   * Records an abort, unless the compute node has already decided to commit. After the commit of `sql`, the
   * compute node can no longer decide.
   */
  async abortUnlessDecided(sql: Sql, clusterName: string, transaction: GlobalTransaction): Promise<Decision> {
    // Waits for an uncommitted insert of the compute node. An existing row is not changed.
    await sql.execute(
      `INSERT INTO ${quoteIdentifier(commitLogTable(clusterName))} (comp_node_id, txn_id, next_txn_cmd)
       VALUES (?, ?, 'abort') ON DUPLICATE KEY UPDATE next_txn_cmd = next_txn_cmd`,
      [transaction.compId, transaction.number],
    );
    const decision = await firstRow(
      sql,
      `SELECT next_txn_cmd FROM ${quoteIdentifier(commitLogTable(clusterName))}
        WHERE comp_node_id = ? AND txn_id = ? FOR UPDATE`,
      [transaction.compId, transaction.number],
      (row) => oneOf(row, 'next_txn_cmd', decisions),
    );
    if (decision === undefined) throw new RangeError('a row that was just written is not there');
    return decision;
  }
}
