import { replicationChannel } from './channel.ts';
import { groupChannel } from './group.ts';
import { numberOf, textOf, textOrNull, type SqlRow, type SqlSession } from '../../sql.ts';

/**
 * One row for each channel that applies transactions of another server. `waiting`: seconds since the commit
 * of the oldest transaction that is being applied; `last`: delay of the last applied transaction.
 */
export const channelStatement = `
  SELECT r.CHANNEL_NAME AS channel, COALESCE(c.HOST, '') AS source_host, r.SOURCE_UUID AS source_uuid,
         r.SERVICE_STATE AS receiver, a.SERVICE_STATE AS applier, r.LAST_ERROR_NUMBER AS receiver_error,
         COALESCE(d.DESIRED_DELAY, 0) AS delay,
         GTID_SUBSET(r.RECEIVED_TRANSACTION_SET, @@GLOBAL.gtid_executed) AS caught_up,
         COALESCE((SELECT MAX(w.LAST_ERROR_NUMBER) FROM performance_schema.replication_applier_status_by_worker w
                    WHERE w.CHANNEL_NAME = r.CHANNEL_NAME), 0) AS applier_error,
         (SELECT TIMESTAMPDIFF(MICROSECOND, MIN(w.APPLYING_TRANSACTION_ORIGINAL_COMMIT_TIMESTAMP), NOW(6)) / 1000000
            FROM performance_schema.replication_applier_status_by_worker w
           WHERE w.CHANNEL_NAME = r.CHANNEL_NAME AND w.APPLYING_TRANSACTION_ORIGINAL_COMMIT_TIMESTAMP > 0) AS waiting,
         (SELECT TIMESTAMPDIFF(MICROSECOND, MAX(w.LAST_APPLIED_TRANSACTION_ORIGINAL_COMMIT_TIMESTAMP), NOW(6)) / 1000000
            FROM performance_schema.replication_applier_status_by_worker w
           WHERE w.CHANNEL_NAME = r.CHANNEL_NAME AND w.LAST_APPLIED_TRANSACTION_ORIGINAL_COMMIT_TIMESTAMP > 0) AS last
    FROM performance_schema.replication_connection_status r
    JOIN performance_schema.replication_applier_status a ON a.CHANNEL_NAME = r.CHANNEL_NAME
    LEFT JOIN performance_schema.replication_applier_configuration d ON d.CHANNEL_NAME = r.CHANNEL_NAME
    LEFT JOIN performance_schema.replication_connection_configuration c ON c.CHANNEL_NAME = r.CHANNEL_NAME
   WHERE r.CHANNEL_NAME <> 'group_replication_recovery'`;

/** Replication lag in seconds; null if it is unknown, as for Seconds_Behind_Source. */
export function lagOf(row: SqlRow): number | null {
  if (textOf(row, 'applier') !== 'ON') return null;
  if (numberOf(row, 'caught_up') === 1) return textOf(row, 'receiver') === 'ON' ? 0 : null;
  const since = textOrNull(row, 'waiting') ?? textOrNull(row, 'last');
  return since === null ? null : Math.max(0, Number(since));
}

export interface ReplicationDelay {
  /**
   * How far this server is behind the primary, in seconds. 0 for a server that replicates from nobody; null if it is
   * unknown.
   */
  readonly lag: number | null;
  /** Whether its relay logs have all commits of the primary, up to the last moments. */
  readonly isReceiving: boolean;
}

export async function readDelay(session: SqlSession): Promise<ReplicationDelay> {
  const rows = await session.rows(channelStatement);
  const lags = rows.map(lagOf);
  const [channel, ...others] = rows;
  return {
    lag: lags.reduce((most, lag) => (most === null || lag === null ? null : Math.max(most, lag)), 0),
    isReceiving: channel !== undefined && others.length === 0 && (await isReceiving(session, channel)),
  };
}

async function isReceiving(session: SqlSession, channel: SqlRow): Promise<boolean> {
  if (textOf(channel, 'receiver') !== 'ON') return false;
  const name = textOf(channel, 'channel');
  return name === groupChannel ? !(await hasQueue(session)) : name === replicationChannel;
}

/** Whether the member has transactions of its group that it has not checked, and so has not logged yet. */
async function hasQueue(session: SqlSession): Promise<boolean> {
  const [row] = await session.rows(
    `SELECT COUNT_TRANSACTIONS_IN_QUEUE AS queued FROM performance_schema.replication_group_member_stats
      WHERE MEMBER_ID = @@GLOBAL.server_uuid`,
  );
  return row === undefined || numberOf(row, 'queued') > 0;
}
