import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';
import type { CaseRequest } from './case-file.ts';
import type { CaseSession, Exchange } from './case-session.ts';

/**
 * Sends the requests of a case to two sessions. PostgreSQL goes first, and tells exactly when a session waits for the other one.
 * The cluster then follows this schedule, so a slow machine does not change the order of events.
 */

export type Sessions = readonly [CaseSession, CaseSession];

/** In ms. */
export interface Patience {
  /** For a request that waits in PostgreSQL too, if its wait is not seen or time matters. Longer than `deadlock_timeout`, so that of two
   * requests that wait for each other, a compute node ends the later one. */
  readonly blockedMs: number;
  /** After this time, a request counts as waiting for the transaction of the other session. */
  readonly waitingMs: number;
  readonly deadlineMs: number;
}

export const usualPatience: Patience = { blockedMs: 1500, waitingMs: 10_000, deadlineMs: 120_000 };

/** `deadlock_timeout` of the plain PostgreSQL. */
export const deadlockCheckMs = 10;

/** Only a wait that has had its check for deadlocks counts, so that PostgreSQL ends the later of two requests. */
const waitersOnPostgres = `SELECT FROM unnest($1::int[]) session WHERE (pg_blocking_pids(session) || pg_safe_snapshot_blocking_pids(session)) && $1
  AND NOT EXISTS (SELECT FROM pg_locks WHERE pid = session AND NOT granted
                     AND coalesce(waitstart, now()) > now() - interval '${10 * deadlockCheckMs} ms')`;

/** The number of a session on another compute node ends with its process id. */
const waitsOnCluster = 'SELECT FROM unnest(pg_blocking_pids($1)) holder WHERE holder % (1 << 22) = $2';

const usesClock = (requests: readonly CaseRequest[]): boolean =>
  requests.some(({ text }) => /_timeout|pg_sleep/i.test(text));

export interface Play {
  readonly exchanges: readonly Exchange[];
  /** For each request: those without an answer when the next one was sent. */
  readonly waiting: ReadonlyMap<CaseRequest, readonly CaseRequest[]>;
}

async function waitFor(holds: (waitedMs: number) => boolean | Promise<boolean>): Promise<void> {
  for (const began = performance.now(); !(await holds(performance.now() - began));) await sleep(5);
}

const unanswered = (exchanges: readonly Exchange[]): readonly CaseRequest[] =>
  exchanges.filter(({ isAnswered }) => !isAnswered).map(({ request }) => request);

async function play(
  requests: readonly CaseRequest[],
  sessions: Sessions,
  deadlineMs: number,
  mayGoOn: (sent: CaseRequest, open: readonly CaseRequest[], waitedMs: number) => boolean | Promise<boolean>,
): Promise<Play> {
  const exchanges: Exchange[] = [];
  const waiting = new Map<CaseRequest, readonly CaseRequest[]>();
  for (const request of requests) {
    exchanges.push(sessions[request.session].send(request));
    await waitFor((waitedMs) => {
      const open = unanswered(exchanges);
      if (open[0] === undefined) return true;
      if (waitedMs > deadlineMs) throw new Error(`line ${open[0].line} has no answer after ${deadlineMs} ms`);
      return request !== requests.at(-1) && mayGoOn(request, open, waitedMs);
    });
    waiting.set(request, unanswered(exchanges));
  }
  return { exchanges, waiting };
}

/** If both sessions wait, it is a deadlock, which the server ends by itself. */
const areOfOneSession = (open: readonly CaseRequest[]): boolean =>
  new Set(open.map(({ session }) => session)).size === 1;

export function playOnPostgres(
  requests: readonly CaseRequest[],
  sessions: Sessions,
  { monitor, blockedMs, deadlineMs }: Patience & { readonly monitor: Client },
): Promise<Play> {
  const common = requests.filter(({ isOnlyForCluster }) => !isOnlyForCluster);
  return play(common, sessions, deadlineMs, async (sent, open, waitedMs) => {
    if (!areOfOneSession(open) || (usesClock(requests) && open.includes(sent) && waitedMs < blockedMs))
      return false;
    const { rowCount } = await monitor.query(waitersOnPostgres, [sessions.map(({ pid }) => pid)]);
    return rowCount === 1;
  });
}

export function playOnCluster(
  requests: readonly CaseRequest[],
  sessions: Sessions,
  {
    model,
    monitors,
    blockedMs,
    waitingMs,
    deadlineMs,
  }: Patience & { readonly model: Play; readonly monitors: readonly [Client, Client] },
): Promise<Play> {
  const timeMatters =
    usesClock(requests) || model.exchanges.some(({ answer }) => answer.includes('ERROR 40P01'));
  const isSeenWaiting = async ({ session }: CaseRequest): Promise<boolean> => {
    // Each question goes to all servers.
    await sleep(25);
    const pids = [sessions[session].pid, sessions[session === 0 ? 1 : 0].pid];
    return (await monitors[session].query(waitsOnCluster, pids)).rows.length > 0;
  };
  return play(requests, sessions, deadlineMs, (sent, open, waitedMs) => {
    const last = requests.findLast(({ line, isOnlyForCluster }) => line <= sent.line && !isOnlyForCluster);
    const expected = model.waiting.get(last ?? sent) ?? [];
    if (open.every((request) => expected.includes(request)))
      return !open.includes(sent) || waitedMs > blockedMs || (!timeMatters && isSeenWaiting(sent));
    return areOfOneSession(open) && sessions.every(({ isActive }) => isActive) && waitedMs > waitingMs;
  });
}
