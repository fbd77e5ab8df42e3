import { closeMysql, MysqlSession, openMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import type { ComputeNode } from '../compute-node.ts';
import { afterFile } from '../run/after-file.ts';

/** The thread of a granted row lock may belong to another transaction, but each takes its table locks itself. */
const transactions = `SELECT DISTINCT l.ENGINE_TRANSACTION_ID AS id, t.XID_GTRID AS name, t.XID_BQUAL <=> 'w' AS is_aside
  FROM performance_schema.data_locks l LEFT JOIN performance_schema.events_transactions_current t
    ON t.THREAD_ID = l.THREAD_ID AND t.STATE = 'ACTIVE' WHERE l.LOCK_TYPE = 'TABLE'`;

const waits = `SELECT REQUESTING_ENGINE_TRANSACTION_ID AS waiter, BLOCKING_ENGINE_TRANSACTION_ID AS holder
  FROM performance_schema.data_lock_waits`;

/** A branch that waits aside (`key_wait.c`) soon lets others pass, and also waits for its own transaction. Neither counts. */
async function waitersOn(shard: MysqlSession, index: number): Promise<readonly string[]> {
  const pairs = await shard.query(waits);
  if (pairs.length === 0) return [];
  const known = new Map(
    (await shard.query(transactions)).map(({ id, name, is_aside }) => [
      String(id),
      { name: String(name ?? `${index}:${String(id)}`), isAside: Number(is_aside) === 1 },
    ]),
  );
  return pairs.flatMap((pair) => {
    const [waiter, holder] = [known.get(String(pair['waiter'])), known.get(String(pair['holder']))];
    return waiter === undefined || holder === undefined || holder.isAside || holder.name === waiter.name
      ? []
      : [waiter.name];
  });
}

export interface ShardWaits {
  /** The transactions that wait for a row lock of another one. */
  count(): Promise<number>;
  /** The requested locks as `index mode`, such as `PRIMARY X,REC_NOT_GAP`. */
  requests(): Promise<readonly string[]>;
  /** Whether an insert has waited for a gap in the latest deadlock of the shards. */
  hadGapInDeadlock(): Promise<boolean>;
}

const requests = `SELECT CONCAT(INDEX_NAME, ' ', LOCK_MODE) AS text FROM performance_schema.data_locks WHERE LOCK_STATUS = 'WAITING'`;

export async function watchShardWaits({ topology }: ComputeNode): Promise<ShardWaits> {
  const { signal } = new AbortController();
  const shards: MysqlSession[] = [];
  for (const { host, port } of topology.shards.flatMap(({ nodes }) => nodes)) {
    const address = { hostaddr: host, port, ...topology.account };
    const link = await openMysql(address, signal);
    afterFile(() => Promise.resolve(closeMysql(link)));
    shards.push(new MysqlSession(address, signal, link));
  }
  const ask = async (sql: string, column: string) =>
    (await Promise.all(shards.map((shard) => shard.query(sql)))).flat().map((row) => String(row[column]));
  return {
    count: async () => new Set((await Promise.all(shards.map(waitersOn))).flat()).size,
    requests: () => ask(requests, 'text'),
    async hadGapInDeadlock() {
      // Each report begins with its time.
      const reports = (await ask('SHOW ENGINE INNODB STATUS', 'Status')).map(
        (status) => /LATEST DETECTED DEADLOCK.*WE ROLL BACK/s.exec(status)?.[0] ?? '',
      );
      return reports.toSorted().at(-1)?.includes('insert intention waiting') === true;
    },
  };
}
