import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { epoch as epochOf, type Epoch } from '../../../base/core/ids.ts';
import { disconnect } from '../../../base/engines/mysql/session/clients.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import { firstRow, numberOf, type Sql } from './sql.ts';

export const beginWrite = ['SET TRANSACTION ISOLATION LEVEL READ COMMITTED', 'START TRANSACTION'] as const;

/** Checks the epoch. FOR SHARE prevents a new term until this transaction has ended. */
export async function requireCurrent(sql: Sql, epoch: Epoch): Promise<void> {
  const current = await firstRow(
    sql,
    'SELECT epoch, holder FROM kluster_leadership WHERE id = 1 FOR SHARE',
    [],
    (row) => ({ epoch: numberOf(row, 'epoch'), holder: String(row['holder']) }),
  );
  if (current?.epoch === epoch) return;
  const now = current === undefined ? 'nobody' : `${current.holder} with epoch ${String(current.epoch)}`;
  throw new KlusterError(
    'stale_epoch',
    `the metadata were not changed: epoch ${String(epoch)} is outdated, ${now} is the leader`,
  );
}

/**
 * Runs in one transaction on a separate connection. It waits up to one second for transactions of the former
 * term.
 */
export async function newTerm(session: SqlSession, holder: string, atLeast: number): Promise<Epoch> {
  await session.query('SET SESSION innodb_lock_wait_timeout = 1');
  for (const statement of beginWrite) await session.query(statement);
  const [last] = await session.rows('SELECT epoch FROM kluster_leadership WHERE id = 1 FOR UPDATE');
  const next = epochOf(Math.max((last === undefined ? 0 : numberOf(last, 'epoch')) + 1, atLeast));
  await session.execute(
    `INSERT INTO kluster_leadership (id, epoch, holder, since) VALUES (1, ?, ?, UTC_TIMESTAMP(6)) AS term
     ON DUPLICATE KEY UPDATE epoch = term.epoch, holder = term.holder, since = term.since`,
    [next, holder],
  );
  await session.query('COMMIT');
  return next;
}

/** Not by performance_schema.threads, which has only the first 128 threads of a metadata server. */
export async function killLeadershipHolders(session: SqlSession): Promise<void> {
  const holders = await session.rows(
    `SELECT DISTINCT holder.trx_mysql_thread_id AS id
       FROM performance_schema.data_locks AS locks
       JOIN information_schema.INNODB_TRX AS holder ON holder.trx_id = locks.ENGINE_TRANSACTION_ID
      WHERE locks.OBJECT_SCHEMA = DATABASE() AND locks.OBJECT_NAME = 'kluster_leadership'
        AND locks.LOCK_STATUS = 'GRANTED' AND holder.trx_mysql_thread_id <> CONNECTION_ID()`,
  );
  for (const holder of holders) await disconnect(session, numberOf(holder, 'id'));
}
