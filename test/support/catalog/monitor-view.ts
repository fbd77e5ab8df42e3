import { expect } from 'vitest';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { numberOf, textOf, type SqlAddress, type SqlSession } from '../../../src/base/engines/sql.ts';
import type { CatalogProbe } from './catalog-probe.ts';

/** The first server of a public table, with the account that consoles find there. */
export async function recordedMonitor(
  probe: CatalogProbe,
  table: 'meta_db_nodes' | 'shard_nodes' = 'meta_db_nodes',
): Promise<SqlAddress> {
  const [row = expect.fail(`${table} is empty`)] = await probe.rows(`SELECT * FROM ${table} LIMIT 1`);
  return {
    hostaddr: textOf(row, 'hostaddr'),
    port: numberOf(row, 'port'),
    user: textOf(row, 'user_name'),
    password: textOf(row, 'passwd'),
  };
}

const withValues = [
  'performance_schema.events_statements_summary_by_digest',
  'performance_schema.data_locks',
  'information_schema.INNODB_TRX',
];

/** Checks that the account can do what XPanel needs, and returns the tables with values of applications that it can read. */
export function seenByMonitor(address: SqlAddress): Promise<readonly string[]> {
  return withMysql(address, AbortSignal.timeout(30_000), async (session) => {
    await session.query('SHOW REPLICA STATUS');
    await session.query('SHOW GLOBAL STATUS');
    await session.query('SELECT * FROM performance_schema.replication_group_members');
    await session.query('SELECT * FROM performance_schema.replication_connection_configuration');
    const seen = [];
    for (const table of withValues) {
      try {
        await session.query(`SELECT 1 FROM ${table} LIMIT 1`);
        seen.push(table);
      } catch (error) {
        expect(String(error)).toContain('denied');
      }
    }
    return seen;
  });
}

type Change = (session: SqlSession) => Promise<void>;

/** Gives the account of consoles the rights that earlier versions gave it. */
export const widenMonitor: Change = async (session) => {
  await session.query('GRANT PROCESS ON *.* TO kluster_monitor');
  await session.query('GRANT SELECT ON performance_schema.* TO kluster_monitor');
};

export const narrowMonitor: Change = async (session) => {
  await session.query('REVOKE PROCESS ON *.* FROM kluster_monitor');
  await session.query('REVOKE SELECT ON performance_schema.* FROM kluster_monitor');
};

/** Without a GTID, as an agent makes accounts. */
export const onReplicaAlone =
  (change: Change): Change =>
  async (session) => {
    await session.query('SET SESSION sql_log_bin = OFF');
    await session.query('SET GLOBAL super_read_only = OFF');
    await change(session);
    await session.query('SET GLOBAL super_read_only = ON');
  };
