import { numberOf, type SqlSession } from '../../sql.ts';
import { numericStatus, isStatusOn } from '../session/status.ts';

/**
 * State of semi-synchronous replication on the source. AFTER_SYNC and the unlimited timeout are in the option
 * file of every node.
 */
export interface SemiSyncState {
  readonly enabled: boolean;
  /** Number of acknowledgements that a commit waits for. */
  readonly waitForReplicaCount: number;
  /** Number of connected semi-sync replicas. */
  readonly clients: number;
  /** Number of sessions whose commit waits for acknowledgements. */
  readonly waiting: number;
}

export async function readSemiSync(session: SqlSession): Promise<SemiSyncState> {
  const [variables] = await session.rows(
    `SELECT @@GLOBAL.rpl_semi_sync_source_enabled AS enabled,
            @@GLOBAL.rpl_semi_sync_source_wait_for_replica_count AS wait_for`,
  );
  return {
    enabled: variables !== undefined && numberOf(variables, 'enabled') === 1,
    waitForReplicaCount: variables === undefined ? 0 : numberOf(variables, 'wait_for'),
    clients: await numericStatus(session, 'Rpl_semi_sync_source_clients'),
    waiting: await numericStatus(session, 'Rpl_semi_sync_source_wait_sessions'),
  };
}

/** Sets the number of acknowledgements for each commit. With 0, waiting commits return at once. */
export async function setAcknowledgements(session: SqlSession, acknowledgements: number): Promise<void> {
  if (acknowledgements > 0) return requireAcknowledgements(session, acknowledgements);
  await session.execute('SET PERSIST rpl_semi_sync_source_enabled = OFF');
}

/**
 * Waits for all commits that were already written when this was called. Rotating the binary log does this.
 */
export async function commitBarrier(session: SqlSession): Promise<void> {
  await session.query('FLUSH LOCAL BINARY LOGS');
}

/**
 * Commits an empty transaction. If a replica has received a transaction over an earlier connection, it does
 * not acknowledge it again, and the commit would wait. The acknowledgement of a later transaction also counts
 * for it. FLUSH is no alternative: it also works on a read-only server, and would create a transaction that
 * the primary lacks (seen with 9.7).
 * @throws KlusterError engine_sql on a read-only server
 */
export async function commitEmptyTransaction(session: SqlSession): Promise<void> {
  await session.query('CREATE DATABASE IF NOT EXISTS sys');
}

/** From now on each commit waits until `acknowledgements` replicas have written it to their relay logs. */
export async function requireAcknowledgements(session: SqlSession, acknowledgements: number): Promise<void> {
  if (!Number.isSafeInteger(acknowledgements))
    throw new RangeError('acknowledgements must be a whole number');
  // Without parameters: the driver sends numbers as DOUBLE, but integer variables refuse them.
  await session.query(
    `SET PERSIST rpl_semi_sync_source_wait_for_replica_count = ${String(acknowledgements)}`,
  );
  await session.execute('SET PERSIST rpl_semi_sync_source_enabled = ON');
}

/** Whether the server is a replica that acknowledges received transactions. */
export function acknowledgesSource(session: SqlSession): Promise<boolean> {
  return isStatusOn(session, 'Rpl_semi_sync_replica_status');
}
