/** InnoDB can list the pages that it has written since a moment. The component `mysqlbackup` offers this list in SQL. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { KlusterError } from '../../../core/errors/kluster-error.ts';
import { removeTree } from '../../../system/file-tree.ts';
import type { MysqlInstallation } from '../../installation/installation.ts';
import { readPart, withPlainFile } from '../../../system/plain-file.ts';
import { EngineSqlError } from '../../sql-error.ts';
import { textOf, type SqlSession } from '../../sql.ts';
import { getsLock } from '../session/named-lock.ts';
import { quoteOption } from '../session/quote.ts';

const component = 'component_mysqlbackup';
/** In a data directory; the server keeps the tracked pages there. */
const trackingDirectory = '#ib_archive';
/** In a data directory; the server writes a requested list there, and names the file after `mysqlbackup.backupid`. */
const listDirectory = '#meb';
const listId = '1';
/** An entry has the number of a tablespace and the number of a page, both as 32 bits with the highest byte first. */
const entryBytes = 8;
const entriesAtOnce = 32_768;
/** In ms; the list of a large server has gigabytes. */
const limits = { timeoutMs: 600_000 };

/** The tracking does not start while another session has this lock. */
const lockName = 'kluster_page_tracking';
const failed = -1n;

/** A position in the redo log. */
export type Lsn = bigint;

/** For new data; a read-only server refuses it. None if the installation lacks the component. */
export const installTrackingStatements = ({ pluginDirectory }: MysqlInstallation): readonly string[] =>
  existsSync(join(pluginDirectory, `${component}.so`)) ? [`INSTALL COMPONENT 'file://${component}'`] : [];

/** Call it before a server starts. Then no start depends on these files, and no list has to survive a crash. */
export async function forgetTracking(dataDirectory: string): Promise<void> {
  await removeTree(join(dataDirectory, trackingDirectory));
  await removeTree(join(dataDirectory, listDirectory));
}

/** The functions of the component mostly report an error as a negative result. So a refused statement returns one too. */
async function call(session: SqlSession, expression: string): Promise<bigint> {
  try {
    const [row] = await session.query(`SELECT mysqlbackup_page_track_${expression} AS value`, limits);
    return row === undefined ? failed : BigInt(textOf(row, 'value'));
  } catch (error) {
    if (error instanceof EngineSqlError && !error.connectionLost) return failed;
    throw error;
  }
}

const unsafeClone = (why: string): KlusterError =>
  new KlusterError('engine_sql', `the server ${why}, so a clone from it is not safe: restart this node`);

/** Returns a row if the server has the component. */
export const trackingComponentQuery = "SHOW GLOBAL VARIABLES LIKE 'mysqlbackup.backupid'";

export async function hasTrackingComponent(session: SqlSession): Promise<boolean> {
  return (await session.query(trackingComponentQuery)).length > 0;
}

/**
 * Where the running tracking has begun; null if none runs. The tracking of a running clone counts too.
 * @throws KlusterError engine_sql if the server does not tell
 */
async function trackedSince(session: SqlSession): Promise<Lsn | null> {
  const lsn = await call(session, 'get_start_lsn()');
  if (lsn < 0n) throw unsafeClone('does not tell whether it tracks pages');
  return lsn === 0n ? null : lsn;
}

/** @returns where the tracking begins; null if the server cannot track, or if a clone from it is about to begin */
export async function startTracking(session: SqlSession): Promise<Lsn | null> {
  if (!(await hasTrackingComponent(session)) || !(await getsLock(session, lockName, 0))) return null;
  const lsn = await call(session, 'set(true)');
  return lsn > 0n ? lsn : null;
}

/** The pages that a server has written between two positions. */
interface TrackedRange {
  readonly from: Lsn;
  /** The last checkpoint. Pages with later changes may be missing. */
  readonly to: Lsn;
}

/**
 * Ends the tracking, if it runs, and deletes its files. Call it before each clone from this server: clone uses the same
 * list, and MySQL bug 115240 reports a damaged clone from a server that was tracking already.
 * No tracking starts until the session ends.
 * @param use can still read the list
 * @throws KlusterError engine_sql if the server fails to end the tracking
 */
export async function endTracking(
  session: SqlSession,
  use: (range: TrackedRange) => Promise<void> = () => Promise.resolve(),
): Promise<void> {
  if (!(await hasTrackingComponent(session))) return;
  // A session that holds the lock for longer belongs to another clone, and has ended the tracking.
  await getsLock(session, lockName, 1);
  const from = await trackedSince(session);
  if (from === null) return;
  const to = await call(session, 'set(false)');
  const continues = (await trackedSince(session)) !== null;
  if (continues && to < 0n) throw unsafeClone('cannot end its page tracking');
  // After a success, only a running clone still tracks pages. It needs the list, and the server refuses a second clone.
  if (continues || to < 0n) return;
  try {
    await use({ from, to });
  } finally {
    await call(session, `purge_up_to(${String(to)})`);
  }
}

/**
 * Calls `take` for each written page, for some of them several times.
 * @returns false if the list is incomplete
 */
export async function readWrittenPages(
  { session, dataDirectory }: { readonly session: SqlSession; readonly dataDirectory: string },
  { from, to }: TrackedRange,
  take: (space: number, page: number) => void,
): Promise<boolean> {
  const range = `${String(from)}, ${String(to)}`;
  const count = await call(session, `get_changed_page_count(${range})`);
  if (count <= 0n) return false;
  const directory = join(dataDirectory, listDirectory);
  await removeTree(directory);
  try {
    await session.execute('SET GLOBAL mysqlbackup.backupid = ?', [listId]);
    if ((await call(session, `get_changed_pages(${range})`)) !== 0n) return false;
    // The server also reports success if it could not write the whole list (`Arch_Page_Sys::get_pages`).
    return (await readEntries(join(directory, `${listId}.idx`), take)) >= count;
  } finally {
    await removeTree(directory);
  }
}

/** @returns the number of entries */
async function readEntries(path: string, take: (space: number, page: number) => void): Promise<number> {
  const bytes = await withPlainFile(path, async (file) => {
    const { size } = await file.stat();
    for (let position = 0; position < size; position += entriesAtOnce * entryBytes) {
      const part = await readPart(file, position, entriesAtOnce * entryBytes);
      for (let at = 0; at + entryBytes <= part.length; at += entryBytes)
        take(part.readUInt32BE(at), part.readUInt32BE(at + 4));
    }
    return size;
  });
  return Math.floor((bytes ?? 0) / entryBytes);
}

/** The end of the redo log, if all its changes are in the data files; null while the server is busy. */
export async function idleAt(session: SqlSession): Promise<Lsn | null> {
  const checkpoint = await logPosition(session, 'Innodb_redo_log_checkpoint_lsn');
  return (await logPosition(session, 'Innodb_redo_log_current_lsn')) > checkpoint ? null : checkpoint;
}

async function logPosition(session: SqlSession, status: string): Promise<Lsn> {
  const [row] = await session.query(`SHOW GLOBAL STATUS LIKE ${quoteOption(status)}`);
  if (row === undefined) throw new TypeError(`the server has no status ${status}`);
  return BigInt(textOf(row, 'Value'));
}
