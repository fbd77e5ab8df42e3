import { KlusterError } from '../../../../../base/core/errors/kluster-error.ts';
import { sleep, until } from '../../../../../base/core/timing.ts';
import { EngineSqlError } from '../../../../../base/engines/sql-error.ts';
import { textOf, textOrNull, type SqlSession } from '../../../../../base/engines/sql.ts';
import { lsnText, parseLsn, type Lsn } from '../../../core/rows/snapshot.ts';

/** In ms. A new slot waits for all open transactions of the source. */
const oldTransactionsMs = 3_600_000;
const releaseMs = 30_000;
/** In ms; writers wait meanwhile. */
const appliedPollMs = 4;

const lost = (name: string, why: string): KlusterError =>
  new KlusterError('import_slot_lost', `the replication slot ${name} of the source ${why}`);

/**
 * The place up to which the import has confirmed the changes.
 * @throws KlusterError import_slot_lost
 */
export async function confirmedLsn(session: SqlSession, name: string): Promise<Lsn> {
  const [slot] = await session.rows(
    'SELECT confirmed_flush_lsn::text AS lsn, wal_status FROM pg_replication_slots WHERE slot_name = $1',
    [name],
  );
  if (slot === undefined) throw lost(name, 'is gone. It was dropped, or the source has had a failover');
  if (slot['wal_status'] === 'lost')
    throw lost(name, 'is invalid, because the source has removed its WAL (see max_slot_wal_keep_size)');
  return parseLsn(textOf(slot, 'lsn'));
}

/** Ends the session that uses the slot, such as that of a killed agent. */
async function releaseSlot(session: SqlSession, name: string, signal: AbortSignal): Promise<void> {
  await until(signal, releaseMs, `the end of the session that uses the slot ${name}`, async () => {
    const [user] = await session.rows(
      `SELECT active_pid, pg_terminate_backend(active_pid) FROM pg_replication_slots
        WHERE slot_name = $1 AND active_pid IS NOT NULL`,
      [name],
    );
    return user === undefined || `its process id is ${textOrNull(user, 'active_pid') ?? ''}`;
  });
}

export async function dropSlot(session: SqlSession, name: string, signal: AbortSignal): Promise<void> {
  await until(signal, releaseMs, `the removal of the slot ${name}`, async () => {
    await releaseSlot(session, name, signal);
    try {
      await session.rows(
        'SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = $1',
        [name],
      );
      return true;
    } catch (error) {
      // The follower has connected again.
      if (error instanceof EngineSqlError && error.sqlState === '55006') return error.message;
      throw error;
    }
  });
}

/** Replaces a slot of this name. Each later snapshot sees all transactions that the slot does not deliver. */
export async function createSlot(session: SqlSession, name: string, signal: AbortSignal): Promise<Lsn> {
  await dropSlot(session, name, signal);
  const [slot = {}] = await session.rows(
    "SELECT lsn::text FROM pg_create_logical_replication_slot($1, 'pgoutput')",
    [name],
    { timeoutMs: oldTransactionsMs },
  );
  // A transaction is in the WAL before others see it, and long before if it waits for a synchronous standby.
  const [now = {}] = await session.rows('SELECT pg_current_xact_id()::text AS xid');
  await until(signal, oldTransactionsMs, 'the open transactions of the source', async () => {
    const [row = {}] = await session.rows('SELECT pg_snapshot_xmin(pg_current_snapshot())::text AS xid');
    return BigInt(textOf(row, 'xid')) > BigInt(textOf(now, 'xid')) || `${textOf(row, 'xid')} is still open`;
  });
  return parseLsn(textOf(slot, 'lsn'));
}

/**
 * The end of the WAL that the source can send.
 * @throws KlusterError import_source_refused while the import could count as a synchronous standby
 */
export async function readWal(
  session: SqlSession,
): Promise<{ readonly lsn: Lsn; readonly timeline: string }> {
  const [row = {}] = await session.rows(
    `SELECT lsn::text, left(pg_walfile_name(lsn), 8) AS timeline, current_setting('synchronous_standby_names') AS standbys
       FROM pg_current_wal_flush_lsn() AS lsn`,
  );
  if (textOf(row, 'standbys').includes('*'))
    throw new KlusterError(
      'import_source_refused',
      'synchronous_standby_names of the source has *, so its commits would wait for the import instead of a standby. Name the standbys there; the import waits for that',
    );
  return { lsn: parseLsn(textOf(row, 'lsn')), timeline: textOf(row, 'timeline') };
}

/**
 * Makes sure that the slot is free, and still has all changes after the position that the cluster has stored.
 * @throws KlusterError import_slot_lost
 */
export async function takeSlot(
  session: SqlSession,
  slot: { readonly name: string; readonly stored: Lsn; readonly timeline: string },
  signal: AbortSignal,
): Promise<void> {
  const { name, stored, timeline } = slot;
  const wal = await readWal(session);
  if (wal.timeline !== timeline || wal.lsn < stored)
    throw lost(
      name,
      'has another history since a failover or a restore, so the cluster may have changes that the source has lost',
    );
  await releaseSlot(session, name, signal);
  const confirmed = await confirmedLsn(session, name);
  if (confirmed > stored)
    throw lost(
      name,
      `is at ${lsnText(confirmed)}, but the cluster has the changes only up to ${lsnText(stored)}. Another program has read the slot, or a shard has lost commits`,
    );
}

/**
 * Commits a transaction without rows, which the follower gets behind all earlier ones. Its commit also flushes the WAL of
 * asynchronous commits, which the source would not send yet.
 */
export async function markWal(session: SqlSession, name: string): Promise<Lsn> {
  const [row = {}] = await session.rows(
    `SELECT set_config('synchronous_commit', 'local', true), pg_logical_emit_message(true, $1, ''::text)::text AS lsn`,
    [name],
  );
  return parseLsn(textOf(row, 'lsn'));
}

/**
 * Waits until the cluster has committed everything that the source has committed before this call.
 * @param session on the source, outside of a transaction
 * @param signal ends the wait
 * @throws KlusterError import_slot_lost
 */
export async function awaitApplied(session: SqlSession, name: string, signal: AbortSignal): Promise<void> {
  const mark = await markWal(session, name);
  while ((await confirmedLsn(session, name)) < mark) await sleep(appliedPollMs, signal);
}
