import type { Client } from 'pg';

/** What the shards have done for a session. */
export interface ShardWork {
  /** Rows and index entries, also those of MySQL's temporary tables. */
  readonly rowsRead: number;
  readonly statements: number;
}

async function counters(session: Client, shards: readonly number[]): Promise<ShardWork> {
  const { rows } = await session.query<{ name: string; value: string }>(
    `SELECT fields[1] AS name, fields[2] AS value
       FROM unnest($1::int[]) AS shard, kluster.query_on_shard(shard, $2) AS fields`,
    [
      shards,
      "SHOW SESSION STATUS WHERE Variable_name LIKE 'Handler_read%' OR Variable_name IN ('Questions', 'Com_show_status')",
    ],
  );
  const sum = (wanted: (name: string) => boolean): number =>
    rows.filter(({ name }) => wanted(name)).reduce((total, { value }) => total + Number(value), 0);
  return {
    rowsRead: sum((name) => name.startsWith('Handler_read')),
    // Without the questions for the statistics of statements, which depend on the time.
    statements: sum((name) => name === 'Questions') - sum((name) => name === 'Com_show_status'),
  };
}

/** The texts of a user turn MySQL's foreign keys on. So a change between two of them costs two further statements. */
async function switchesOfKeys(session: Client, shards: readonly number[]): Promise<number> {
  const { rows } = await session.query(
    "SELECT FROM unnest($1::int[]) AS shard, kluster.query_on_shard(shard, $2) AS fields WHERE fields[1] = '1'",
    [shards, 'SELECT @kluster_checks IS NOT NULL, @kluster_checks := NULL'],
  );
  return 2 * rows.length;
}

/**
 * Counts only the connections of this session, which must belong to a superuser. The counts are infinite if the action has closed
 * one of them.
 */
export async function shardWork(
  session: Client,
  action: () => Promise<unknown>,
  shards: readonly number[] = [1, 2],
): Promise<ShardWork> {
  const connections = async (): Promise<string> => {
    const sql =
      "SELECT kluster.query_on_shard(shard, 'SELECT CONNECTION_ID()') FROM unnest($1::int[]) AS shard";
    return JSON.stringify((await session.query(sql, [shards])).rows);
  };
  const connected = await connections();
  await switchesOfKeys(session, shards);
  await counters(session, shards);
  const first = await counters(session, shards);
  const before = await counters(session, shards);
  await action();
  const after = await counters(session, shards);
  // A scan that is abandoned outside of a transaction closes its connection, and a new one counts from 0.
  if ((await connections()) !== connected) return { rowsRead: Infinity, statements: Infinity };
  // Counting is work too.
  const added = (name: keyof ShardWork): number => after[name] - before[name] - (before[name] - first[name]);
  return {
    rowsRead: added('rowsRead'),
    statements: added('statements') - (await switchesOfKeys(session, shards)),
  };
}

/**
 * For an action that changes nothing. Timers add work to single executions: the planner asks for a table's size once a minute,
 * and after a pause of a second, snapshots are taken again or a connection is closed. So work beyond `expected` is measured
 * once more. Work that the plan causes is there both times.
 */
export async function steadyWork(
  expected: ShardWork,
  ...measured: Parameters<typeof shardWork>
): Promise<ShardWork> {
  const work = await shardWork(...measured);
  return work.rowsRead <= expected.rowsRead && work.statements <= expected.statements
    ? work
    : shardWork(...measured);
}
