import { pause, until } from '../../core/timing.ts';
import { numberOf, type SqlSession, type OnServer } from '../sql.ts';
import { activityOf, type ClonePace } from './clone-pace.ts';
import { readCloneProgress, readCloneStatus, stopClone } from './replication/clone.ts';
import { quoteOption } from './session/quote.ts';
import { persistedVariables } from './variables/variables.ts';
import { longestStatementMs } from '../long-statement.ts';

export interface LocalClone {
  readonly onServer: OnServer;
  /** Must not exist yet. */
  readonly directory: string;
  /** Null: as fast as possible. */
  readonly pace: ClonePace | null;
  /** Receives copied and expected bytes. */
  readonly report: (done: number, total: number) => void;
}

/** More would disturb the commits of applications, which also wait for the disk. */
const threads = 2;
/** The smallest that the server allows; the default of 4 MiB is not faster. */
const bufferBytes = 1024 * 1024;
/**
 * A limited clone alternates between full speed and pauses of up to a second. It halves its bursts until they fit the
 * limit (MySQL 9.7). After this time with the lowest limit, it pauses after every buffer. A stalled disk may undo this.
 */
const smoothingMs = 8000;
/** A smaller copy would hardly last longer than the smoothing. */
const smallestSmoothedBytes = 256 * 1024 * 1024;
/** In MiB per second. */
const lowestLimit = 1;
const lookMs = 500;
const endMs = 60_000;

/** Lets a server copy its data into a new directory (MySQL manual, "Cloning Data Locally"). */
export async function cloneLocally(clone: LocalClone, signal: AbortSignal): Promise<void> {
  const { onServer, directory } = clone;
  const ended = new AbortController();
  const watching = watchUntil(ended.signal, clone, signal);
  const endWatch = async (): Promise<void> => {
    ended.abort();
    await watching;
  };
  try {
    await onServer(signal, (session) => cloneInto(session, directory));
    await endWatch();
  } catch (error) {
    await endWatch();
    // The server would continue the copy without its client.
    await onServer(AbortSignal.timeout(endMs), endLocalClone).catch(() => undefined);
    throw error;
  }
}

async function cloneInto(session: SqlSession, directory: string): Promise<void> {
  // By default one thread begins, which waits for the disk whenever it reads and whenever it writes.
  await session.query('SET GLOBAL clone_autotune_concurrency = OFF');
  await session.query(`SET GLOBAL clone_max_concurrency = ${String(threads)}`);
  await session.query(`SET GLOBAL clone_buffer_size = ${String(bufferBytes)}`);
  await session.query(`CLONE LOCAL DATA DIRECTORY = ${quoteOption(directory)}`, {
    timeoutMs: longestStatementMs,
  });
}

/** Errors are ignored: they only interrupt the reports and the changes of the limit. */
async function watchUntil(ended: AbortSignal, clone: LocalClone, signal: AbortSignal): Promise<void> {
  // It outlasts the sessions.
  const state: LimitState = {};
  for (;;) {
    const isLast = ended.aborted;
    const isDone = await clone
      .onServer(signal, (session) => watch(session, clone, state, ended))
      .then(
        () => true,
        () => false,
      );
    if (isDone || isLast) return;
    await pause(lookMs, ended);
  }
}

interface LimitState {
  /** The last limit that was chosen, in MiB per second. */
  limit?: number;
  /** In ms of `performance.now`; the end of the smoothing. */
  smoothAt?: number;
}

async function watch(
  session: SqlSession,
  { pace, report }: LocalClone,
  state: LimitState,
  ended: AbortSignal,
): Promise<void> {
  while (!ended.aborted) {
    const { transferred, expected } = await readCloneProgress(session);
    report(transferred, expected);
    const paced = pace === null ? Infinity : await pacedLimit(session, pace);
    const needsSmoothing = paced !== Infinity && expected >= smallestSmoothedBytes;
    if (needsSmoothing) state.smoothAt ??= performance.now() + smoothingMs;
    const isSmoothing = needsSmoothing && performance.now() < (state.smoothAt ?? 0);
    await changeLimit(session, state, isSmoothing ? lowestLimit : paced);
    await pause(lookMs, ended);
  }
  await liftCloneLimit(session);
}

/** Writes only changes, and no end of a smoothing that was lifted, so that the effect of `liftCloneLimit` lasts. */
async function changeLimit(session: SqlSession, state: LimitState, wanted: number): Promise<void> {
  if (wanted === state.limit) return;
  if (state.limit !== lowestLimit || (await hasLowestLimit(session))) await setLimit(session, wanted);
  state.limit = wanted;
}

async function hasLowestLimit(session: SqlSession): Promise<boolean> {
  const [row] = await session.rows('SELECT @@clone_max_data_bandwidth AS value');
  return row !== undefined && numberOf(row, 'value') === lowestLimit;
}

async function pacedLimit(session: SqlSession, pace: ClonePace): Promise<number> {
  const [copied] = await session.rows(
    "SELECT 1 FROM performance_schema.clone_progress WHERE STAGE = 'FILE COPY' AND STATE = 'Completed'",
  );
  // In the later stages, the server keeps all its redo log on the disk, so they must be short.
  if (copied !== undefined) return Infinity;
  return pace.limit(await activityOf(session));
}

/** What `set_variable` has set. The current value may be the rest of an interrupted copy. */
async function operatorsLimit(session: SqlSession): Promise<number> {
  const limit = Number((await persistedVariables(session)).get('clone_max_data_bandwidth'));
  return limit > 0 ? limit : Infinity;
}

/** @param paced in MiB per second, or Infinity. A running clone follows it after a second. */
async function setLimit(session: SqlSession, paced: number): Promise<void> {
  const limit = Math.min(paced, await operatorsLimit(session));
  await session.query(`SET GLOBAL clone_max_data_bandwidth = ${String(limit === Infinity ? 0 : limit)}`);
}

/** Lets a copy run as fast as the operator allows. */
export async function liftCloneLimit(session: SqlSession): Promise<void> {
  await setLimit(session, Infinity);
}

/**
 * Stops a copy that is no longer needed, and takes back its limit.
 * @throws KlusterError step_deadline
 */
export async function endLocalClone(session: SqlSession): Promise<void> {
  await liftCloneLimit(session);
  await until(new AbortController().signal, endMs, 'an earlier copy of the data to end', async () => {
    const status = await readCloneStatus(session);
    if (status?.state !== 'In Progress') return true;
    // If the copy is killed while its second thread starts, this thread waits for the first one, and the server refuses
    // further copies meanwhile (MySQL 9.7).
    if ((await readCloneProgress(session)).transferred === 0) return 'it has not copied anything yet';
    // The session may have ended meanwhile.
    await stopClone(session, status).catch(() => undefined);
    return `session ${String(status.session)} still runs; if this lasts, restart the node`;
  });
}
