import { clusterId } from '../../base/core/ids.ts';
import { accountConnections } from '../../base/core/limits.ts';
import { type SqlRow, numberOf, textOf } from '../../base/engines/sql.ts';
import { quoteAccount } from '../../base/engines/mysql/session/quote.ts';
import type { MetadataDatabase } from './database/database.ts';
import type { Sql } from './database/sql.ts';
import { clustersWithExtensionBefore } from './logs/extension-versions.ts';

/** Connections of the server that no cluster gets. */
const forManagers = 100;

const wantedBy = (row: SqlRow): number =>
  accountConnections(numberOf(row, 'clients'), numberOf(row, 'nodes'));

/** The accounts whose limit is outdated. 0: no limit. */
async function outdatedLimits(
  sql: Sql,
  usualClients: number,
): Promise<readonly { readonly user: string; readonly limit: number }[]> {
  // Their sessions keep three connections each.
  const earlier = await clustersWithExtensionBefore(sql, '1.9');
  const rows = await sql.rows(
    `SELECT db_cluster_id, User AS user, max_user_connections AS present, clients, nodes, @@max_connections AS of_server
       FROM (SELECT db_cluster_id, SUM(IF(max_conns = 0, ?, max_conns)) AS clients, COUNT(*) AS nodes
               FROM comp_nodes GROUP BY db_cluster_id) AS cluster
       JOIN mysql.user ON Host = '%' AND User = CONCAT('kluster_compute_', db_cluster_id)`,
    [usualClients],
    (row) => row,
  );
  const all = rows.reduce((sum, row) => sum + wantedBy(row), 0);
  return rows.flatMap((row) => {
    const own = wantedBy(row);
    const room = Math.max(numberOf(row, 'of_server') - forManagers, forManagers);
    // Its open files may allow the server fewer connections than all clusters could use. They are rarely full together.
    const share = Math.floor(Math.max((room * own) / all, room / 3));
    const limit = earlier.has(clusterId(numberOf(row, 'db_cluster_id'))) ? 0 : Math.min(own, share);
    return limit === numberOf(row, 'present') ? [] : [{ user: textOf(row, 'user'), limit }];
  });
}

/** Keeps each cluster from using the metadata connections of the others. `usualClients`: of a node without a recorded number. */
export async function limitComputeAccounts(
  database: MetadataDatabase,
  usualClients: number,
  signal: AbortSignal,
): Promise<void> {
  const outdated = await database.peek((sql) => outdatedLimits(sql, usualClients), signal);
  if (outdated.length === 0) return;
  await database.define(async (session) => {
    for (const { user, limit } of outdated)
      await session.query(
        `ALTER USER IF EXISTS ${quoteAccount(user, '%')} WITH MAX_USER_CONNECTIONS ${String(limit)}`,
      );
  }, signal);
}
