import type { HostPort } from '../../../core/model.ts';
import { withoutAppliedValues } from '../../quoted-values.ts';
import { numberOf, textOf, textOrNull, type SqlRow, type SqlSession, type TlsOf } from '../../sql.ts';
import { authorityFile } from '../authority-file.ts';
import { freshHeartbeatMs, type ContactReport, type SourceContact } from './source-contact.ts';
import { quoteOption, quoteText } from '../session/quote.ts';

/** The replication channel of every rbr shard. Compute nodes and consoles expect this name. */
export const replicationChannel = 'kunlun_repl';

export interface ReplicationAccount {
  readonly user: string;
  readonly password: string;
  /** Which sources must prove their identity; default: none. */
  readonly tlsOf?: TlsOf;
}

export interface ChannelState {
  readonly source: HostPort;
  /** Whether it asks the source for the GTIDs that it lacks. False only after `skipInterruptedBranch`. */
  readonly autoPosition: boolean;
  /** True only with an open connection to the source. */
  readonly receiverRunning: boolean;
  /** The receiver is started but has no connection. It tries again every second. */
  readonly connecting: boolean;
  /** Time since the last contact with the source over this connection; null if there was none yet. */
  readonly silentMs: number | null;
  /** Bytes received so far of the current transaction; null between transactions. See `SourceContact`. */
  readonly arriving: number | null;
  readonly applierRunning: boolean;
  /** Time since the start of the longest running transaction of the applier; 0 if none is running. */
  readonly applyingMs: number;
  /** The last error of the receiver or applier, or null. The receiver's error may be over. */
  readonly error: string | null;
  /** The error that has stopped the applier. */
  readonly applierError: string | null;
}

/**
 * `status` is a row of replication_connection_status. The counters of the thread are read only during a
 * transaction.
 */
const contactColumns = (status: string): string => `
  TIMESTAMPDIFF(MICROSECOND, NULLIF(GREATEST(${status}.LAST_HEARTBEAT_TIMESTAMP,
    ${status}.LAST_QUEUED_TRANSACTION_END_QUEUE_TIMESTAMP, ${status}.QUEUEING_TRANSACTION_START_QUEUE_TIMESTAMP), 0), NOW(6))
    DIV 1000 AS heard_ms,
  IF(${status}.QUEUEING_TRANSACTION = '', NULL, (SELECT b.VARIABLE_VALUE FROM performance_schema.status_by_thread b
      WHERE b.THREAD_ID = ${status}.THREAD_ID AND b.VARIABLE_NAME = 'Bytes_received')) AS arriving`;

/** Columns for `parseChannel`; the FROM clause is `channelTables`. */
export const channelColumns = `
  c.HOST AS hostaddr, c.PORT AS port, c.AUTO_POSITION AS auto_position,
  r.SERVICE_STATE AS receiver, a.SERVICE_STATE AS applier,
  r.LAST_ERROR_MESSAGE AS receiver_error,
  ${contactColumns('r')},
  COALESCE((SELECT MAX(TIMESTAMPDIFF(MICROSECOND, w.APPLYING_TRANSACTION_START_APPLY_TIMESTAMP, NOW(6))) DIV 1000
              FROM performance_schema.replication_applier_status_by_worker w
             WHERE w.CHANNEL_NAME = c.CHANNEL_NAME AND w.APPLYING_TRANSACTION <> ''), 0) AS applying_ms,
  COALESCE((SELECT MAX(w.LAST_ERROR_MESSAGE) FROM performance_schema.replication_applier_status_by_worker w
             WHERE w.CHANNEL_NAME = c.CHANNEL_NAME), '') AS worker_error,
  COALESCE((SELECT o.LAST_ERROR_MESSAGE FROM performance_schema.replication_applier_status_by_coordinator o
             WHERE o.CHANNEL_NAME = c.CHANNEL_NAME), '') AS coordinator_error`;

/** Gives one row even if the server has no channel. */
export const channelTables = `
  (SELECT 1) AS one_row
  LEFT JOIN performance_schema.replication_connection_configuration c ON c.CHANNEL_NAME = '${replicationChannel}'
  LEFT JOIN performance_schema.replication_connection_status r ON r.CHANNEL_NAME = c.CHANNEL_NAME
  LEFT JOIN performance_schema.replication_applier_status a ON a.CHANNEL_NAME = c.CHANNEL_NAME`;

/** The state of the channel, or null if the server has none. */
export async function readChannel(session: SqlSession): Promise<ChannelState | null> {
  const [row] = await session.rows(`SELECT ${channelColumns} FROM ${channelTables}`);
  return row === undefined ? null : parseChannel(row);
}

export function parseChannel(row: SqlRow): ChannelState | null {
  // The channel may be removed while this statement reads its tables.
  if (textOrNull(row, 'hostaddr') === null || textOrNull(row, 'receiver') === null) return null;
  if (textOrNull(row, 'applier') === null) return null;
  const applierErrors = [textOf(row, 'worker_error'), textOf(row, 'coordinator_error')];
  const said = applierErrors.find((message) => message !== '');
  const applierError = said === undefined ? null : withoutAppliedValues(said).message;
  const receiverError = textOf(row, 'receiver_error');
  return {
    source: { hostaddr: textOf(row, 'hostaddr'), port: numberOf(row, 'port') },
    autoPosition: textOf(row, 'auto_position') === '1',
    receiverRunning: textOf(row, 'receiver') === 'ON',
    connecting: textOf(row, 'receiver') === 'CONNECTING',
    ...parseContact(row),
    applierRunning: textOf(row, 'applier') === 'ON',
    applyingMs: numberOf(row, 'applying_ms'),
    error: receiverError === '' ? applierError : receiverError,
    applierError,
  };
}

function parseContact(row: SqlRow): ContactReport {
  const numberOrNull = (name: string): number | null =>
    textOrNull(row, name) === null ? null : Math.max(0, numberOf(row, name));
  return { silentMs: numberOrNull('heard_ms'), arriving: numberOrNull('arriving') };
}

/** The same for accounts that may only read the connection status. No row if the server has no source. */
export const contactStatement = `
  SELECT r.SERVICE_STATE AS receiver, ${contactColumns('r')}
    FROM performance_schema.replication_connection_status r
   WHERE r.CHANNEL_NAME = ${quoteText(replicationChannel)} AND r.SERVICE_STATE <> 'OFF'`;

/** Evaluates `contactStatement`: whether the server has contact with its source; null if it has no source. */
export function hearsSource([row]: readonly SqlRow[], contact: SourceContact): boolean | null {
  if (row === undefined) return null;
  if (textOf(row, 'receiver') !== 'ON') return false;
  const silentMs = contact.note(parseContact(row), performance.now());
  return silentMs === null || silentMs < freshHeartbeatMs;
}

/**
 * Makes a node a replica of `source` and starts the replication. The caller has verified that the node has no
 * transactions that the source lacks: a change of the source deletes the relay logs of the replica, with
 * acknowledged transactions in them (manual 15.4.2.2).
 *
 * The replica reconnects every second, practically without end. The source sends a heartbeat twice a second.
 * So a replica can report a lost source long before `replica_net_timeout` (10 s) ends the connection.
 */
export async function followSource(
  session: SqlSession,
  source: HostPort,
  account: ReplicationAccount,
): Promise<void> {
  await session.execute('SET PERSIST rpl_semi_sync_replica_enabled = ON');
  await pointChannel(session, source, account);
  await startChannel(session);
}

/**
 * Like `followSource`, but without acknowledgements. For nodes that do not take part in a failover, or not
 * yet.
 */
export async function followQuietly(
  session: SqlSession,
  source: HostPort,
  account: ReplicationAccount,
): Promise<void> {
  await session.execute('SET PERSIST rpl_semi_sync_replica_enabled = OFF');
  await pointChannel(session, source, account);
  await startChannel(session);
}

/** Turns acknowledgements on. They start with a new connection to the source, which is opened at once. */
export async function startAcknowledging(session: SqlSession): Promise<void> {
  await session.execute('SET PERSIST rpl_semi_sync_replica_enabled = ON');
  await stopReceiver(session);
  await startReceiver(session);
}

async function pointChannel(
  session: SqlSession,
  source: HostPort,
  account: ReplicationAccount,
): Promise<void> {
  // If the node was a source before, it would wait for acknowledgements of the transactions that it applies,
  // but it has no replicas.
  await session.execute('SET PERSIST rpl_semi_sync_source_enabled = OFF');
  const authority = await authorityFile(session, account.tlsOf, [source]);
  await session.query(
    `CHANGE REPLICATION SOURCE TO
       SOURCE_HOST = ${quoteOption(source.hostaddr)}, SOURCE_PORT = ${String(source.port)},
       ${sourceLogin(account)},
       SOURCE_AUTO_POSITION = 1, ${sourceTls(authority)}, SOURCE_CONNECT_RETRY = 1, SOURCE_RETRY_COUNT = 86400,
       SOURCE_HEARTBEAT_PERIOD = 0.5 FOR CHANNEL ${quoteOption(replicationChannel)}`,
  );
}

/** Also replaces the options of a former source. With a file, MySQL always verifies the source. */
const sourceTls = (authority: string | null): string =>
  `SOURCE_SSL = 1, SOURCE_SSL_CA = ${quoteOption(authority ?? '')},
   SOURCE_SSL_VERIFY_SERVER_CERT = ${authority === null ? '0' : '1'}`;

/**
 * Lets a running replica verify its source from now on, or no longer verify a source whose certificate has expired. The
 * relay logs stay, because the applier runs meanwhile (MySQL manual, "CHANGE REPLICATION SOURCE TO Statement").
 */
export async function verifySource(session: SqlSession, { tlsOf }: ReplicationAccount): Promise<void> {
  const channel = await readChannel(session);
  const isReceiving = channel !== null && (channel.receiverRunning || channel.connecting);
  if (!isReceiving || !channel.applierRunning) return;
  const authority = await authorityFile(session, tlsOf, [channel.source]);
  const [row] = await session.rows(
    'SELECT SSL_CA_FILE AS file FROM performance_schema.replication_connection_configuration WHERE CHANNEL_NAME = ?',
    [replicationChannel],
  );
  if (row === undefined || (textOrNull(row, 'file') ?? '') === (authority ?? '')) return;
  await stopReceiver(session);
  try {
    await session.query(
      `CHANGE REPLICATION SOURCE TO ${sourceTls(authority)} FOR CHANNEL ${quoteOption(replicationChannel)}`,
    );
  } finally {
    await startReceiver(session);
  }
}

/**
 * Lets a replica log in to its source with another password from now on. It acknowledges nothing until it has connected
 * again. Has no effect on a server without a source.
 * @returns false if the applier does not run; the relay logs would be deleted then
 */
export async function logInToSourceAs(session: SqlSession, account: ReplicationAccount): Promise<boolean> {
  const channel = await readChannel(session);
  if (channel === null) return true;
  if (!channel.applierRunning) return false;
  await stopReceiver(session);
  try {
    await session.query(
      `CHANGE REPLICATION SOURCE TO ${sourceLogin(account)} FOR CHANNEL ${quoteOption(replicationChannel)}`,
    );
  } finally {
    await startReceiver(session);
  }
  return true;
}

/** A part of CHANGE REPLICATION SOURCE TO. */
export const sourceLogin = ({ user, password }: ReplicationAccount): string =>
  `SOURCE_USER = ${quoteOption(user)}, SOURCE_PASSWORD = ${quoteOption(password)}`;

async function startReceiver(session: SqlSession): Promise<void> {
  await session.query(`START REPLICA IO_THREAD FOR CHANNEL ${quoteOption(replicationChannel)}`);
}

/** A receiver that is connecting to a hung source stops only after `replica_net_timeout` (10 s). */
const stopLimits = { timeoutMs: 15_000 };

/** Stops the receiver. From now on the replica receives and acknowledges nothing. */
export async function stopReceiver(session: SqlSession): Promise<void> {
  await session.query(`STOP REPLICA IO_THREAD FOR CHANNEL ${quoteOption(replicationChannel)}`, stopLimits);
}

/** Applies what was received, without receiving more. */
export async function startApplier(session: SqlSession): Promise<void> {
  await session.query(`START REPLICA SQL_THREAD FOR CHANNEL ${quoteOption(replicationChannel)}`);
}

/** Stops applying between two transactions; the replica still receives. */
export async function stopApplier(session: SqlSession): Promise<void> {
  await session.query(`STOP REPLICA SQL_THREAD FOR CHANNEL ${quoteOption(replicationChannel)}`);
}

/** Stops the channel, but keeps the received transactions. */
export async function stopChannel(session: SqlSession): Promise<void> {
  await session.query(`STOP REPLICA FOR CHANNEL ${quoteOption(replicationChannel)}`, stopLimits);
}

/**
 * Removes the channel and its relay logs. All received transactions must have been applied. RESET … ALL,
 * because compute nodes take a server with a source for a replica.
 */
export async function removeChannel(session: SqlSession): Promise<void> {
  await stopChannel(session);
  await session.query(`RESET REPLICA ALL FOR CHANNEL ${quoteOption(replicationChannel)}`);
}

/** The replicas that are connected to this server now, by the addresses that they report. */
export async function connectedReplicas(session: SqlSession): Promise<readonly HostPort[]> {
  const rows = await session.query('SHOW REPLICAS');
  return rows.map((row) => ({ hostaddr: textOf(row, 'Host'), port: numberOf(row, 'Port') }));
}

/** A clone copies the channels of its donor, but not their relay logs. */
export async function dropForeignChannels(session: SqlSession): Promise<void> {
  await session.query('STOP REPLICA');
  await session.query('RESET REPLICA ALL');
}

export async function startChannel(session: SqlSession): Promise<void> {
  await session.query(`START REPLICA FOR CHANNEL ${quoteOption(replicationChannel)}`);
}
