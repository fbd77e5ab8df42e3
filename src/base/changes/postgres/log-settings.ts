import { textOf, type SqlSession } from '../../engines/sql.ts';

/**
 * The variables that decide what the binary log of a shard contains, read through a compute node.
 * @param shard null: the first one
 */
export async function logSettings(
  session: SqlSession,
  shard: number | null,
): Promise<ReadonlyMap<string, string>> {
  const rows = await session.rows(
    `SELECT found[1] AS name, found[2] AS value
       FROM (SELECT COALESCE($1::bigint, min(id)) AS id FROM kluster.shards()) AS shard, kluster.query_on_shard(shard.id, $2) AS found`,
    [
      shard,
      "SHOW GLOBAL VARIABLES WHERE Variable_name LIKE 'binlog%' OR Variable_name = 'innodb_native_foreign_keys'",
    ],
  );
  return new Map(rows.map((row) => [textOf(row, 'name'), textOf(row, 'value')]));
}

/** Whether the log has the rows that the actions of foreign keys change. */
export const logsActions = (settings: ReadonlyMap<string, string>): boolean =>
  settings.get('innodb_native_foreign_keys') === 'OFF';
