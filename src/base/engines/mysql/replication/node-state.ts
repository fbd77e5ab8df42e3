import { numberOf, textOf, type SqlRow, type SqlSession } from '../../sql.ts';
import { channelColumns, channelTables, parseChannel, type ChannelState } from './channel.ts';
import { parseRelayLoss, relayLossColumn } from './relay-loss.ts';

/** State of a server as a member of a shard. */
export interface NodeState {
  /** UUID in the GTIDs of its own transactions. */
  readonly serverUuid: string;
  readonly superReadOnly: boolean;
  /** Whether it refuses the writes of compute nodes and applications. */
  readonly readOnly: boolean;
  /** Null if it has no replication source. */
  readonly channel: ChannelState | null;
  /** Number of acknowledgements that a commit waits for; 0 if semi-sync is off. */
  readonly acknowledgements: number;
  /** Number of connected replicas that can acknowledge. */
  readonly acknowledgers: number;
  /** Number of sessions whose commit waits for acknowledgements. */
  readonly commitsWaiting: number;
  /** Whether it acknowledges received transactions: semi-sync is active on its channel. */
  readonly acknowledges: boolean;
  /** Not null if it may have lost transactions that it has acknowledged. See `relay-loss.ts`. */
  readonly relayLoss: string | null;
  readonly executed: string;
  /** Executed transactions that are in none of its binary logs, so it cannot send them to a replica. */
  readonly purged: string;
  /** All transactions received by its channels, applied or not. */
  readonly received: string;
}

const status = (name: string): string =>
  `(SELECT VARIABLE_VALUE FROM performance_schema.global_status WHERE VARIABLE_NAME = '${name}')`;

/** Reads everything in one round trip. As a JSON array, because GROUP_CONCAT truncates long texts. */
const nodeStateStatement = `
  SELECT @@GLOBAL.server_uuid AS server_uuid,
         @@GLOBAL.super_read_only AS super_read_only,
         @@GLOBAL.read_only AS read_only,
         @@GLOBAL.rpl_semi_sync_source_enabled AS semi_sync,
         @@GLOBAL.rpl_semi_sync_source_wait_for_replica_count AS wait_for,
         COALESCE(${status('Rpl_semi_sync_source_clients')}, 0) AS clients,
         COALESCE(${status('Rpl_semi_sync_source_wait_sessions')}, 0) AS waiting,
         COALESCE(${status('Rpl_semi_sync_replica_status')}, 'OFF') AS acknowledges,
         ${relayLossColumn},
         @@GLOBAL.gtid_executed AS executed,
         @@GLOBAL.gtid_purged AS purged,
         COALESCE(CAST((SELECT JSON_ARRAYAGG(RECEIVED_TRANSACTION_SET)
                          FROM performance_schema.replication_connection_status
                         WHERE RECEIVED_TRANSACTION_SET <> '') AS CHAR), '[]') AS received,
         ${channelColumns}
    FROM ${channelTables}`;

export async function readNodeState(session: Pick<SqlSession, 'query'>): Promise<NodeState> {
  const [row] = await session.query(nodeStateStatement);
  if (row === undefined) throw new TypeError('a server returned no row about itself');
  return parseNodeState(row);
}

function parseNodeState(row: SqlRow): NodeState {
  const received: unknown = JSON.parse(textOf(row, 'received'));
  return {
    serverUuid: textOf(row, 'server_uuid'),
    superReadOnly: numberOf(row, 'super_read_only') === 1,
    readOnly: numberOf(row, 'read_only') === 1,
    channel: parseChannel(row),
    acknowledgements: numberOf(row, 'semi_sync') === 1 ? numberOf(row, 'wait_for') : 0,
    acknowledgers: numberOf(row, 'clients'),
    commitsWaiting: numberOf(row, 'waiting'),
    acknowledges: textOf(row, 'acknowledges') === 'ON',
    relayLoss: parseRelayLoss(row),
    executed: textOf(row, 'executed'),
    purged: textOf(row, 'purged'),
    received: Array.isArray(received) ? received.join(',') : '',
  };
}
