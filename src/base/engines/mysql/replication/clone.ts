import { colonAddress, type HostPort } from '../../../core/model.ts';
import { numberOf, textOf, textOrNull, type SqlSession } from '../../sql.ts';
import type { ReplicationAccount } from './channel.ts';
import { authorityFile } from '../authority-file.ts';
import { quoteAccount, quoteOption } from '../session/quote.ts';

export interface CloneOrder {
  readonly donor: HostPort;
  /** Needs BACKUP_ADMIN at the donor. */
  readonly account: ReplicationAccount;
  /** Limit of the transfer in MiB per second; 0: no limit. */
  readonly limitMbPerSecond: number;
}

/** The last clone into a server (MySQL manual, "The clone_status Table"). */
export interface CloneStatus {
  readonly state: 'Not Started' | 'In Progress' | 'Completed' | 'Failed';
  /** Id of the session that runs it. */
  readonly session: number;
  readonly error: string;
}

const states = ['Not Started', 'In Progress', 'Completed', 'Failed'] as const;

/** Null if there was no clone into this server yet. */
export async function readCloneStatus(session: SqlSession): Promise<CloneStatus | null> {
  const [row] = await session.rows(
    'SELECT STATE AS state, PID AS session, ERROR_MESSAGE AS error FROM performance_schema.clone_status',
  );
  if (row === undefined) return null;
  const state = states.find((known) => known === textOf(row, 'state'));
  if (state === undefined) throw new TypeError(`unknown clone state ${textOf(row, 'state')}`);
  return {
    state,
    session: numberOf(row, 'session'),
    error: textOrNull(row, 'error') ?? '',
  };
}

/** Bytes of the running clone, for all stages together. */
export async function readCloneProgress(
  session: SqlSession,
): Promise<{ readonly transferred: number; readonly expected: number }> {
  const [row] = await session.rows(
    `SELECT COALESCE(SUM(DATA), 0) AS transferred, COALESCE(SUM(GREATEST(ESTIMATE, DATA)), 0) AS expected
       FROM performance_schema.clone_progress WHERE STAGE IN ('FILE COPY', 'PAGE COPY', 'REDO COPY')`,
  );
  return row === undefined
    ? { transferred: 0, expected: 0 }
    : { transferred: numberOf(row, 'transferred'), expected: numberOf(row, 'expected') };
}

/** Stops a clone that runs in another session. */
export async function stopClone(session: SqlSession, { session: id }: CloneStatus): Promise<void> {
  await session.query(`KILL ${String(id)}`);
}

/**
 * Replaces all data of this server by the donor's. The server restarts at the end, so the statement ends with
 * a lost connection; `readCloneStatus` then gives the result. The settings changed here end with the restart,
 * and are reset if the clone fails.
 *
 * super_read_only must be off. read_only stays on, so only accounts of the manager could write.
 */
export async function cloneFrom(
  session: SqlSession,
  { donor, account, limitMbPerSecond }: CloneOrder,
  timeoutMs: number,
): Promise<void> {
  await session.execute('SET GLOBAL clone_valid_donor_list = ?', [colonAddress(donor)]);
  // The donor must have a certificate of the authority; MySQL does not compare its address.
  await session.execute('SET GLOBAL clone_ssl_ca = ?', [
    await authorityFile(session, account.tlsOf, [donor]),
  ]);
  await limitClone(session, limitMbPerSecond);
  await session.execute('SET GLOBAL super_read_only = OFF');
  await session.query(`${cloneStatement(donor, account)} REQUIRE SSL`, { timeoutMs });
}

const cloneStatement = (donor: HostPort, { user, password }: ReplicationAccount): string =>
  `CLONE INSTANCE FROM ${quoteAccount(user, donor.hostaddr)}:${String(donor.port)} IDENTIFIED BY ${quoteOption(password)}`;

export interface CloneBeside extends Pick<CloneOrder, 'donor' | 'account'> {
  /** Must not exist yet. */
  readonly directory: string;
  /** Has the CAs of the donor. */
  readonly authorityFile: string;
}

/** Writes the donor's data into a directory. This server keeps its data, and its limits for clones apply. */
export async function cloneBeside(
  session: SqlSession,
  { donor, account, directory, authorityFile: authority }: CloneBeside,
  timeoutMs: number,
): Promise<void> {
  await session.execute('SET GLOBAL clone_valid_donor_list = ?', [colonAddress(donor)]);
  await session.execute('SET GLOBAL clone_ssl_ca = ?', [authority]);
  const statement = `${cloneStatement(donor, account)} DATA DIRECTORY = ${quoteOption(directory)} REQUIRE SSL`;
  await session.query(statement, { timeoutMs });
}

/** ER_CLONE_TOO_MANY_CONCURRENT_CLONES of the donor, which copies its data to one server at a time. */
export const isDonorBusy = (error: string): boolean => /Clone Donor Error: 3634\b/.test(error);

/** Resets the settings after a failed clone. */
export async function restoreAfterClone(session: SqlSession): Promise<void> {
  await session.execute('SET GLOBAL super_read_only = ON');
  await limitClone(session, 0);
}

async function limitClone(session: SqlSession, mbPerSecond: number): Promise<void> {
  if (!Number.isSafeInteger(mbPerSecond)) throw new RangeError('the limit must be a whole number');
  // Without parameters: the driver sends numbers as DOUBLE, but integer variables refuse them.
  await session.query(`SET GLOBAL clone_max_data_bandwidth = ${String(mbPerSecond)}`);
  await session.query(`SET GLOBAL clone_max_network_bandwidth = ${String(mbPerSecond)}`);
  // With several threads, the server exceeds the limit; one thread keeps it exactly.
  await session.query(`SET GLOBAL clone_autotune_concurrency = ${mbPerSecond === 0 ? 'ON' : 'OFF'}`);
  await session.query(`SET GLOBAL clone_max_concurrency = ${mbPerSecond === 0 ? 'DEFAULT' : '1'}`);
}
