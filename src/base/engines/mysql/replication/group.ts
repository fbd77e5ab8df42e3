import { colonAddress, type HostPort } from '../../../core/model.ts';
import { sourceLogin, type ReplicationAccount } from './channel.ts';
import { numberOf, textOf, textOrNull, type SqlRow, type SqlSession } from '../../sql.ts';
import { authorityFile } from '../authority-file.ts';
import { quoteText } from '../session/quote.ts';

/** The channel of the transactions that a member gets from its group. */
export const groupChannel = 'group_replication_applier';

/**
 * The values in performance_schema.replication_group_members. OFFLINE is also used if the plugin does not
 * run.
 */
const groupMemberStates = ['ONLINE', 'RECOVERING', 'OFFLINE', 'ERROR', 'UNREACHABLE'] as const;
export type GroupMemberState = (typeof groupMemberStates)[number];

export interface GroupMember extends HostPort {
  readonly serverUuid: string;
  readonly state: GroupMemberState;
  readonly primary: boolean;
}

const selectMembers = `
  SELECT MEMBER_ID AS uuid, MEMBER_HOST AS hostaddr, MEMBER_PORT AS port, MEMBER_STATE AS state, MEMBER_ROLE AS role,
         MEMBER_ID = @@GLOBAL.server_uuid AS own
    FROM performance_schema.replication_group_members WHERE CHANNEL_NAME = '${groupChannel}'`;

const parseMember = (row: SqlRow): GroupMember => ({
  serverUuid: textOf(row, 'uuid'),
  hostaddr: textOf(row, 'hostaddr'),
  port: textOrNull(row, 'port') === null ? 0 : numberOf(row, 'port'),
  state: memberState(row),
  primary: textOf(row, 'role') === 'PRIMARY',
});

function memberState(row: SqlRow): GroupMemberState {
  const word = textOf(row, 'state');
  const state = groupMemberStates.find((known) => known === word);
  if (state === undefined) throw new TypeError(`unknown group member state ${word}`);
  return state;
}

/** The state of this server and its view of the group, read in one statement. */
export async function readGroup(
  session: Pick<SqlSession, 'query'>,
): Promise<{ readonly own: GroupMemberState; readonly members: readonly GroupMember[] }> {
  const rows = await session.query(`${selectMembers} ORDER BY MEMBER_ID = @@GLOBAL.server_uuid DESC`);
  const [first] = rows;
  const own = first !== undefined && numberOf(first, 'own') === 1 ? memberState(first) : 'OFFLINE';
  return { own, members: rows.map(parseMember) };
}

/** In ms; how long this member has been applying its current transaction. */
export async function groupApplyingMs(session: Pick<SqlSession, 'query'>): Promise<number> {
  const [row] = await session.query(
    `SELECT COALESCE(MAX(TIMESTAMPDIFF(MICROSECOND, APPLYING_TRANSACTION_START_APPLY_TIMESTAMP, NOW(6))) DIV 1000, 0) AS ms
       FROM performance_schema.replication_applier_status_by_worker
      WHERE CHANNEL_NAME = '${groupChannel}' AND APPLYING_TRANSACTION <> ''`,
  );
  return row === undefined ? 0 : numberOf(row, 'ms');
}

/** The group from the view of this server. Empty, or one OFFLINE member, if the server is in no group. */
export async function groupMembers(session: SqlSession): Promise<readonly GroupMember[]> {
  return (await session.rows(selectMembers)).map(parseMember);
}

/** The state of this server in its group. */
export async function ownGroupState(session: SqlSession): Promise<GroupMemberState> {
  const [row] = await session.rows(
    `SELECT MEMBER_STATE AS state FROM performance_schema.replication_group_members
      WHERE CHANNEL_NAME = '${groupChannel}' AND MEMBER_ID = @@GLOBAL.server_uuid`,
  );
  return row === undefined ? 'OFFLINE' : memberState(row);
}

export interface GroupSettings {
  /** Addresses of all members for the group protocol, not for SQL. */
  readonly seeds: readonly HostPort[];
  readonly recovery: ReplicationAccount;
  /** Whether the members encrypt their messages. All members of a group must have the same value. */
  readonly sslMode: string;
}

/** The value for new groups. Groups of earlier versions keep theirs. */
export const encryptedGroup = 'REQUIRED';

export async function groupSslMode(session: SqlSession): Promise<string> {
  const [row] = await session.rows('SELECT @@GLOBAL.group_replication_ssl_mode AS mode');
  return row === undefined ? 'DISABLED' : textOf(row, 'mode');
}

/**
 * Sets the list of members. It can be changed while the member runs, and is also the list of addresses that
 * may connect.
 */
export async function setGroupAddresses(session: SqlSession, seeds: readonly HostPort[]): Promise<void> {
  const hosts = [...new Set(seeds.map((seed) => seed.hostaddr))];
  await session.execute('SET PERSIST group_replication_group_seeds = ?', [
    seeds.map((seed) => colonAddress(seed)).join(','),
  ]);
  await session.execute('SET PERSIST group_replication_ip_allowlist = ?', [hosts.join(',')]);
}

/** Sets the addresses of the other members and the recovery account, before the member is started. */
export async function prepareMember(session: SqlSession, settings: GroupSettings): Promise<void> {
  await setGroupAddresses(session, settings.seeds);
  await session.execute('SET PERSIST group_replication_ssl_mode = ?', [settings.sslMode]);
  await session.execute('SET PERSIST group_replication_recovery_use_ssl = ON');
  await verifyDonors(session, settings.recovery, settings.seeds);
  await logInToDonorsAs(session, settings.recovery);
}

/** Sets the account with which a member gets missing transactions from other members; also while it is online. */
export async function logInToDonorsAs(session: SqlSession, account: ReplicationAccount): Promise<void> {
  await session.query(
    `CHANGE REPLICATION SOURCE TO ${sourceLogin(account)} FOR CHANNEL 'group_replication_recovery'`,
  );
}

/** Lets a member verify the other members from which it gets missing transactions, if it can verify all of them. */
export async function verifyDonors(
  session: SqlSession,
  { tlsOf }: ReplicationAccount,
  members: readonly { readonly hostaddr: string }[],
): Promise<void> {
  const authority = await authorityFile(session, tlsOf, members);
  const isVerified = authority === null ? 'OFF' : 'ON';
  await session.execute('SET PERSIST group_replication_recovery_ssl_ca = ?', [authority ?? '']);
  await session.execute(`SET PERSIST group_replication_recovery_ssl_verify_server_cert = ${isVerified}`);
}

const bootstrapOff = 'SET GLOBAL group_replication_bootstrap_group = OFF';

/**
 * Bootstraps the group. The caller has verified that no member is running, and that this server has all
 * transactions of the group. A second bootstrap would create a second group, and both would accept writes.
 */
export async function bootstrapGroup(session: SqlSession): Promise<void> {
  await session.execute('SET GLOBAL group_replication_bootstrap_group = ON');
  try {
    await session.query('START GROUP_REPLICATION');
  } finally {
    await session.execute(bootstrapOff);
  }
}

/**
 * Turns the bootstrap setting off first: an earlier bootstrap may have been interrupted before it did so, and
 * START would then create a second group.
 * @param timeoutMs time limit for START; default: the limit of the session
 */
export async function joinGroup(session: SqlSession, timeoutMs?: number): Promise<void> {
  await session.execute(bootstrapOff);
  await session.query('START GROUP_REPLICATION', timeoutMs === undefined ? {} : { timeoutMs });
}

export async function leaveGroup(session: SqlSession): Promise<void> {
  await session.query('STOP GROUP_REPLICATION');
}

/** The name (a UUID) of the group in the configuration of the server, whether the member runs or not. */
export async function groupName(session: SqlSession): Promise<string> {
  const [row] = await session.rows('SELECT @@GLOBAL.group_replication_group_name AS name');
  return row === undefined ? '' : textOf(row, 'name');
}

/**
 * Makes another ONLINE member the primary. Clients whose transactions still run after `seconds` are
 * disconnected. Returns when the new primary has applied all commits of the old one.
 */
export async function electPrimary(session: SqlSession, uuid: string, seconds: number): Promise<void> {
  await session.query(
    `SELECT group_replication_set_as_primary(${quoteText(uuid)}, ${String(Math.trunc(seconds))}) AS result`,
  );
}

/**
 * Of the members with the oldest version, an election chooses the one with the highest weight (0 to 100).
 * @returns the former weight
 */
export async function setElectionWeight(session: SqlSession, weight: number): Promise<number> {
  const [row] = await session.rows('SELECT @@GLOBAL.group_replication_member_weight AS weight');
  await session.execute('SET GLOBAL group_replication_member_weight = CAST(? AS UNSIGNED)', [weight]);
  return row === undefined ? weight : numberOf(row, 'weight');
}
