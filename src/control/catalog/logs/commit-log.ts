import Type from 'typebox';
import Value from 'typebox/value';
import { followerCompId, branchName, type GlobalTransaction } from '../../../base/core/global-transaction.ts';
import { quoteIdentifier } from '../../../base/engines/mysql/session/quote.ts';
import { type SqlSession } from '../../../base/engines/sql.ts';
import { commitLogTable } from './cluster-logs.ts';
import { oneOf } from '../database/columns.ts';
import { firstRow, numberOf, textOf, type Sql } from '../database/sql.ts';
import { decisionLock } from '../../../base/engines/mysql/replication/follower-locks.ts';

const ShardNumbers = Type.Array(Type.Integer());

const decisions = ['commit', 'abort'] as const;
export type Decision = (typeof decisions)[number];

/** Decisions of one compute node that nobody needs any more. */
export interface Needless {
  readonly compId: number;
  /** Those before these times, in seconds since 1970 by the clock of the metadata server. */
  readonly before: Readonly<Record<Decision, number>>;
  /** Except for the transactions with these numbers. */
  readonly kept: readonly bigint[];
}

const forgottenName = (clusterName: string): string => `forgotten:${clusterName}`;

/** In µs since 1970; earlier decisions may have been deleted. Works on any server with a copy of the metadata. */
export async function forgottenUntil(session: SqlSession, clusterName: string): Promise<number> {
  const [row] = await session.rows('SELECT newest FROM kluster_sequences WHERE name = ?', [
    forgottenName(clusterName),
  ]);
  return row === undefined ? 0 : numberOf(row, 'newest') * 1e6;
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
  /** The time of the first decision, and the present one, as in `Needless`. Undefined for an empty log. */
  oldest(sql: Sql, clusterName: string): Promise<{ readonly at: number; readonly now: number } | undefined> {
    return firstRow(
      sql,
      `SELECT FLOOR(UNIX_TIMESTAMP(prepare_ts)) AS at, UNIX_TIMESTAMP() AS now
         FROM ${quoteIdentifier(commitLogTable(clusterName))} WHERE prepare_ts <= NOW(6) ORDER BY id LIMIT 1`,
      [],
      (row) => ({ at: numberOf(row, 'at'), now: numberOf(row, 'now') }),
    );
  }

  /**
   * No follower of a standby asks for an abort before this time, as in `Needless`. A suspended one must find its abort. But it decides
   * one transaction after the other, in the one session that has the lock: a later commit, or the end of this session, shows that it
   * is past the transaction.
   */
  async passedByFollower(sql: Sql, clusterName: string): Promise<number> {
    const log = commitLogTable(clusterName);
    const [at = 0] = await sql.rows(
      `SELECT IF(IS_FREE_LOCK(?), UNIX_TIMESTAMP(), COALESCE((
         SELECT FLOOR(UNIX_TIMESTAMP(prepare_ts)) FROM ${quoteIdentifier(log)} FORCE INDEX (PRIMARY)
          WHERE comp_node_id = CAST(? AS UNSIGNED) AND next_txn_cmd = 'commit' AND prepare_ts <= NOW(6)
          ORDER BY id DESC LIMIT 1), 0)) AS at`,
      [decisionLock(log), followerCompId],
      (row) => numberOf(row, 'at'),
    );
    return at;
  }

  /**
   * Deletes the needless ones among the next `limit` decisions. It locks no gaps, so neither new decisions nor the commit gate wait.
   * @returns `last`: where to continue; null at the end
   */
  async forget(
    sql: Sql,
    clusterName: string,
    { compId, before, kept }: Needless,
    { after, limit }: { readonly after: string; readonly limit: number },
  ): Promise<{ readonly count: number; readonly last: string | null }> {
    const log = quoteIdentifier(commitLogTable(clusterName));
    const own = 'comp_node_id = CAST(? AS UNSIGNED)';
    const ids = await sql.rows(
      `SELECT id FROM (SELECT id, prepare_ts FROM ${log} FORCE INDEX (PRIMARY)
                        WHERE ${own} AND id > CAST(? AS UNSIGNED) AND prepare_ts <= NOW(6) ORDER BY id LIMIT ?) AS page
        WHERE UNIX_TIMESTAMP(prepare_ts) < ? ORDER BY id`,
      [compId, after, String(limit), before.commit],
      (row) => textOf(row, 'id'),
    );
    const last = ids.at(-1) ?? null;
    if (last === null) return { count: 0, last };
    // By their keys, because a range would wait for the row after it.
    const { affectedRows } = await sql.execute(
      `DELETE FROM ${log} USING JSON_TABLE(?, '$[*]' COLUMNS (id bigint unsigned PATH '$')) AS page
         STRAIGHT_JOIN ${log} FORCE INDEX (PRIMARY) ON ${log}.id = page.id
        WHERE ${own} AND FIND_IN_SET(txn_id, ?) = 0
          AND UNIX_TIMESTAMP(prepare_ts) < IF(next_txn_cmd = 'commit', CAST(? AS SIGNED), CAST(? AS SIGNED))`,
      [JSON.stringify(ids), compId, kept.join(), before.commit, before.abort],
    );
    if (affectedRows > 0)
      await sql.execute(
        `INSERT INTO kluster_sequences (name, newest) VALUES (?, ?) AS given
           ON DUPLICATE KEY UPDATE newest = GREATEST(kluster_sequences.newest, given.newest)`,
        [forgottenName(clusterName), before.commit],
      );
    return { count: affectedRows, last };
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
