import Type, { type Static } from 'typebox';
import { clusterId, computeNodeId } from '../../../../base/core/ids.ts';
import type { ComputeNode } from '../../../../base/core/model.ts';
import { withPostgres } from '../../../../base/engines/postgres/connection.ts';
import { EngineSqlError } from '../../../../base/engines/sql-error.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { readClusterAccounts } from '../../../../control/missions/nodes/accounts.ts';
import {
  findTableChange,
  markAlive,
  markDead,
  silentSeconds,
  type TableChange,
} from '../../catalog/table-changes.ts';

export const ChangePrepared = Type.Object({
  token: Type.String(),
  cluster: Type.Integer(),
  comp: Type.Integer(),
  database: Type.String(),
  table: Type.String(),
  user: Type.String(),
  mailbox: Type.Union([Type.Integer(), Type.Null()]),
});
export type ChangePrepared = Static<typeof ChangePrepared>;

type Caller = Pick<Context, 'services' | 'signal'>;

/** In ms. A statement writes its row once a second, except during long waits and checks. */
const quietMs = 5000;

export const computeNodeOf = (
  { services, signal }: Caller,
  { comp }: ChangePrepared,
): Promise<ComputeNode | undefined> =>
  services.catalog.database.read(
    (sql) => services.catalog.computeNodes.find(sql, computeNodeId(comp)),
    signal,
  );

/**
 * The state of the statement. If it has not told it for a while, its compute node is asked whether it still runs.
 * @param cancels such a statement is cancelled, because it does not read its row either
 * @returns undefined if its cluster was deleted
 */
export async function lookAt(
  caller: Caller,
  prepared: ChangePrepared,
  cancels = false,
): Promise<TableChange | undefined> {
  const { services, signal } = caller;
  const { database } = services.catalog;
  const { token } = prepared;
  const change = await database.read((sql) => findTableChange(sql, token), signal);
  if (change?.state !== 'running' || change.silentMs < quietMs) return change;
  const isAlive = await askComputeNode(caller, prepared, { change, cancels });
  if (isAlive === null && change.silentMs < silentSeconds * 1000) return change;
  await database.write((sql) => (isAlive === true ? markAlive(sql, token) : markDead(sql, token)), signal);
  return database.read((sql) => findTableChange(sql, token), signal);
}

/** Null: the compute node does not answer. */
async function askComputeNode(
  caller: Caller,
  prepared: ChangePrepared,
  { change, cancels }: { readonly change: TableChange; readonly cancels: boolean },
): Promise<boolean | null> {
  const { services, signal } = caller;
  const node = await computeNodeOf(caller, prepared);
  if (node === undefined) return false;
  const { compute_superuser: account } = await readClusterAccounts(
    services,
    clusterId(prepared.cluster),
    signal,
  );
  try {
    // A later statement of the same process has begun after the last sign of life.
    const rows = await withPostgres(
      { hostaddr: node.hostaddr, port: node.port, ...account },
      signal,
      (session) =>
        session.rows(
          `SELECT CASE WHEN $3::boolean THEN pg_cancel_backend(pid) END AS is_cancelled FROM pg_stat_activity
          WHERE pid = $1 AND state = 'active' AND query_start < now() - $2::bigint * interval '1 ms'`,
          [change.pid, change.silentMs, String(cancels)],
        ),
    );
    return rows.length > 0;
  } catch (error) {
    signal.throwIfAborted();
    if (error instanceof EngineSqlError) return null;
    throw error;
  }
}
