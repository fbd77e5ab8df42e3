import { isClosed, type Cluster } from '../../../core/model.ts';
import { pause } from '../../../core/timing.ts';
import { numberOf, type SqlSession } from '../../sql.ts';
import { disconnect, disconnectClients } from '../session/clients.ts';
import { disconnectHolder } from '../session/named-lock.ts';
import { rowsLock } from './follower-locks.ts';

export async function isSuperReadOnly(session: SqlSession): Promise<boolean> {
  const [row] = await session.rows('SELECT @@GLOBAL.super_read_only AS value');
  return row !== undefined && numberOf(row, 'value') === 1;
}

/**
 * Opens a server for writes. Not persisted: after every start it is read-only until the manager decides
 * again.
 */
export async function makeWritable(session: SqlSession): Promise<void> {
  await session.execute('SET GLOBAL super_read_only = OFF');
  await session.execute('SET GLOBAL read_only = OFF');
}

/** What decides who may write to a primary. */
export type Openness = Pick<Cluster, 'haMode' | 'closure'>;

/** `makeWritable`. In a closed cluster only the manager's account can write afterwards. */
export async function makePrimary(session: SqlSession, cluster: Openness): Promise<void> {
  if (isClosed(cluster)) {
    await session.execute('SET GLOBAL super_read_only = OFF');
    await makeClientsReadOnly(session);
  } else await makeWritable(session);
  if (cluster.haMode === 'mgr') await letGroupOpenPrimaries(session, !isClosed(cluster));
}

/** Waits for running transactions, like `makeReadOnly`. */
export async function makeClientsReadOnly(session: SqlSession): Promise<void> {
  await session.execute('SET GLOBAL read_only = ON');
}

/** Undoes `makeClientsReadOnly`. MySQL turns `super_read_only` off with it, so one statement checks this first. */
export async function makeClientsWritable(session: SqlSession, cluster: Openness): Promise<void> {
  await session.execute('SET GLOBAL read_only = @@GLOBAL.super_read_only');
  if (cluster.haMode === 'mgr') await letGroupOpenPrimaries(session, true);
}

/**
 * A group opens an elected primary for everybody (MySQL manual, "Configuring Member Actions"). Without this action the
 * health checks open it. Only a primary without `super_read_only` can change this; all members then follow.
 */
export async function letGroupOpenPrimaries(session: SqlSession, opens: boolean): Promise<void> {
  // As literals, because the functions refuse parameters of a prepared statement.
  const action = "'mysql_disable_super_read_only_if_primary', 'AFTER_PRIMARY_ELECTION'";
  const [row] = await session.query(
    `SELECT enabled FROM performance_schema.replication_group_member_actions WHERE (name, event) = (${action})`,
  );
  if (row === undefined || (numberOf(row, 'enabled') === 1) === opens) return;
  await session.query(`SELECT group_replication_${opens ? 'enable' : 'disable'}_member_action(${action})`);
}

/** Also turns `read_only` on. Waits for running transactions, so the caller must set a deadline. */
export async function makeReadOnly(session: SqlSession): Promise<void> {
  await session.execute('SET GLOBAL super_read_only = ON');
}

/**
 * `makeReadOnly`, then disconnects clients. Otherwise a client could still prepare and commit an XA branch
 * that it has started before (seen with 9.7). As a replica, the server would not wait for acknowledgements,
 * and would report a commit that no other node has.
 */
export async function closeAndDisconnect(session: SqlSession, spare: readonly string[]): Promise<void> {
  await makeReadOnly(session);
  await disconnectClients(session, { spare, onlyBusy: false });
  // The follower of a standby commits such branches too, with an account that is spared.
  await disconnectHolder(session, rowsLock);
}

export interface ClosingSessions {
  /** For the statement that waits. */
  readonly closing: SqlSession;
  /** For disconnecting clients meanwhile. */
  readonly control: SqlSession;
}

/** In ms; statements can end by themselves during this time. */
const busyGraceMs = 80;
const busyAgainMs = 40;

/**
 * Makes a busy server read-only. New writes are refused at once. Statements that still run after a short time
 * are disconnected, except commits that wait for an acknowledgement. Takes at most about two seconds. After a
 * failure no statement is left waiting in the server.
 */
export async function closeForWrites(
  { closing, control }: ClosingSessions,
  spare: readonly string[],
  close = makeReadOnly,
): Promise<void> {
  const [row] = await closing.rows('SELECT CONNECTION_ID() AS id');
  // In seconds; limits the statement in the server itself, which would continue it after the client has
  // disconnected.
  await closing.query('SET SESSION lock_wait_timeout = 1');
  const done = new AbortController();
  const [closed, hurried] = await Promise.allSettled([
    close(closing).finally(() => done.abort()),
    hurry(control, spare, done.signal),
  ]);
  if (closed.status === 'fulfilled') return;
  if (row !== undefined) await disconnect(control, numberOf(row, 'id'));
  throw hurried.status === 'rejected' ? hurried.reason : closed.reason;
}

async function hurry(control: SqlSession, spare: readonly string[], done: AbortSignal): Promise<void> {
  await pause(busyGraceMs, done);
  while (!done.aborted) {
    await disconnectClients(control, { spare, onlyBusy: true });
    await pause(busyAgainMs, done);
  }
}
