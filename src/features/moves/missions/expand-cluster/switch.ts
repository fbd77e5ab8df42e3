import { fixedDelay, retry } from '../../../../base/core/retry.ts';
import type { ExpandPrepared } from '../../../../control/catalog/moves/move-plan.ts';
import {
  findReroute,
  holdingDefinitionLog,
  setMoveStage,
  type HeldDefinitions,
} from '../../catalog/table-moves.ts';
import { linkedSignal } from '../../../../base/core/abort.ts';
import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { sleep, doubledDelayMs } from '../../../../base/core/timing.ts';
import { executedGtids } from '../../../../base/engines/mysql/replication/gtid.ts';
import {
  expectRenaming,
  lockTables,
  renamable,
  renameTables,
  unlockTables,
  type Renaming,
} from '../../../../base/engines/mysql/table-copies.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { ComputeSessions, rerouteEntries } from './compute-sessions.ts';
import { awaitCutover, endCutover } from './await-cutover.ts';
import { awaitSmallLag } from './follow-changes.ts';
import { awaitFollowed, mayPass, moveRetry, type Following } from './follower.ts';
import { moveOf, routedCluster, shardsOf, type Move, type PlannedMove } from './move.ts';
import { nameCopies, patient, reversed, unnameCopies } from './name-copies.ts';
import { Pause, type Timeline } from './pause.ts';
import { dropWayBack, leaveOldTables, tryWayBack } from './way-back.ts';

const deadlineMs = 7 * 24 * 3_600_000;
const attemptsAtMost = 1000;
const pauses = { firstDelayMs: 200, maximumDelayMs: 30_000 };
/** In ms; for the changes that remain after writes have stopped. */
const lastChangesMs = 3000;
const insistence = 10;
/** In ms; short, because applications will soon wait for the last changes. */
const imminentMs = 2;

interface Switched extends Timeline {
  readonly entry: number;
}

/**
 * Switches applications to the new shard without an error for them. First the copies get the names of the tables. Then
 * statements on the tables wait on all compute nodes, while the old tables are renamed and the last changes are copied. One
 * entry in the definitions log makes the switch final. After a failure before this
 * entry, everything is restored and the statements continue on the old shard.
 */
export function switchShards(prepared: ExpandPrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'switch',
    title: 'switch applications to the new shard',
    deadlineMs,
    retry: { ...moveRetry, isPassing: (error) => mayPass(error) && !isInTheWay(error) },
    async run(context) {
      const move = moveOf(context, prepared);
      const switched = await switchAtLast(context, move);
      await endCutover(context, move, 'applications were switched');
      return { ...switched };
    },
    async undo(context) {
      const move = moveOf(context, prepared);
      const isFinal = (await putBack(context, move)) !== null;
      await dropWayBack(context, move);
      if (isFinal) {
        await context.note('the tables are on the new shard already, so the job cannot be undone');
        await leaveOldTables(context, move);
      }
      await endCutover(context, move, 'the move has ended');
    },
  };
}

async function switchAtLast(context: Context, move: Move): Promise<Switched & { readonly attempts: number }> {
  for (let attempts = 1; ; attempts += 1) {
    // Cleans up after a manager that died during an attempt.
    const entry = await putBack(context, move);
    if (entry !== null) {
      await recordSwitch(context, move);
      return { entry, pauseMs: 0, parts: {}, attempts };
    }
    await awaitCutover(context, move);
    await awaitSmallLag(context, move);
    context.signal.throwIfAborted();
    // Its errors end this run, because they do not come from applications. The step repeats it only for a minute.
    await tryWayBack(context, move);
    try {
      const named = await nameCopies(context, move);
      const following = await awaitSmallLag(context, named, imminentMs);
      return { ...(await attempt(context, move, following)), attempts };
    } catch (error) {
      context.signal.throwIfAborted();
      if (attempts >= attemptsAtMost || !mayPass(error)) throw error;
      const delayMs = doubledDelayMs(pauses, attempts);
      await context.note(
        `attempt ${String(attempts)}: ${errorText(error)}; again in ${String(delayMs / 1000)} s`,
      );
      // The pause may be long. Meanwhile the copies have their own names, and get all changes.
      if ((await putBack(context, move)) !== null) continue;
      await awaitSmallLag(context, move);
      await sleep(delayMs, context.signal);
    }
  }
}

/** From now on compute nodes accept DDL for the tables again. */
async function recordSwitch(
  { services, signal }: Pick<Context, 'services' | 'signal'>,
  { job }: Move,
): Promise<void> {
  await services.catalog.database.write((sql) => setMoveStage(sql, job, 'rerouted'), signal);
}

/** The entry that made the switch final; null if there is none yet. */
export async function finalEntry({ services, signal }: Context, move: PlannedMove): Promise<number | null> {
  return services.catalog.database.read((sql) => findReroute(sql, routedCluster(move, '')), signal);
}

/** Whether a transaction or a schema change prevents the switch. */
const isInTheWay = (error: unknown): boolean =>
  error instanceof KlusterError &&
  (error.kind === 'tables_in_use' || error.kind === 'cluster_has_definitions');

const toOld = ({ tables }: Move): readonly Renaming[] =>
  tables.map(({ database, table, old }) => ({ from: { database, table }, to: old }));

/**
 * Restores both shards to the state before an attempt, unless the switch is final. Can be repeated.
 * @returns the entry that made the switch final; null if there is none
 */
async function putBack(context: Context, move: Move): Promise<number | null> {
  // A write, although it only reads: it fails if another manager leads now, which may be switching.
  const entry = await context.services.catalog.database.write(
    (sql) => findReroute(sql, routedCluster(move, '')),
    context.signal,
  );
  if (entry !== null) return entry;
  const { source } = await shardsOf(context, move);
  await source.access.mysql(
    source.primary,
    context.signal,
    async (session) => {
      await expectRenaming(session);
      await reopen(session, move);
    },
    patient,
  );
  await unnameCopies(context, move);
  return null;
}

/** Waits for both, so that nothing is renamed any more when an error of one is handled. */
async function atBothShards(...work: readonly [Promise<void>, Promise<void>]): Promise<void> {
  for (const result of await Promise.allSettled(work)) if (result.status === 'rejected') throw result.reason;
}

/** Gives the old tables their names back. */
async function reopen(session: SqlSession, move: Move): Promise<void> {
  await renameTables(session, await renamable(session, reversed(toOld(move))));
}

/** Retries work a few times that must not fail while applications wait. */
async function insist<T>({ signal }: Context, work: (again: boolean) => Promise<T>): Promise<T> {
  const retries = { ...fixedDelay(pauses.firstDelayMs), signal, attempts: insistence, when: () => true };
  return retry(retries, (number) => work(number > 1));
}

async function attempt(context: Context, move: Move, following: Following): Promise<Switched> {
  const linked = linkedSignal(context.signal);
  try {
    return await switchOnce({ ...context, signal: linked.signal }, { move, following }, () =>
      linked.release(),
    );
  } finally {
    linked.release();
  }
}

/** @param goThrough called when applications begin to wait: from then on the signal is not aborted any more */
async function switchOnce(
  context: Context,
  { move, following }: { readonly move: Move; readonly following: Following },
  goThrough: () => void,
): Promise<Switched> {
  const { services, signal } = context;
  const { from } = following;
  const cluster = routedCluster(move, from.access.account('compute_superuser').user);
  const atSource = <T>(work: (session: SqlSession) => Promise<T>): Promise<T> =>
    from.access.mysql(from.primary, signal, work, patient);
  return ComputeSessions.with(from, move.prepared, signal, (comps) =>
    atSource((source) =>
      atSource((reader) =>
        holdingDefinitionLog(services.catalog, cluster, signal, async (definitions) => {
          await expectRenaming(source);
          await comps.awaitEntry(definitions.newest, signal);
          // Applications wait for the rest of the changes.
          await awaitChanges(context, following, source);
          const pause = new Pause();
          const held = { move, following, source, reader, comps, pause };
          const entry = await decide(context, definitions, held, () => {
            signal.throwIfAborted();
            goThrough();
          });
          const late = await pause.part('release', () => comps.release());
          if (late.length > 0) await context.note(`${late.join(', ')} will apply the DDL log later`);
          await recordSwitch({ services, signal }, move);
          return { entry, ...pause.timeline };
        }),
      ),
    ),
  );
}

/** Everything that is needed while applications wait, already connected. */
interface Exchange {
  readonly move: Move;
  readonly following: Following;
  /** Locks and renames the old tables. */
  readonly source: SqlSession;
  /** Another session with the same server. */
  readonly reader: SqlSession;
  readonly comps: ComputeSessions;
  readonly pause: Pause;
}

/** Waits until the copies have all changes that the old shard has committed until now. */
async function awaitChanges(context: Context, following: Following, source: SqlSession): Promise<void> {
  const gtids = await executedGtids(source);
  await awaitFollowed(context, following, { gtids, deadlineMs: lastChangesMs, pollMs: 5 });
}

/**
 * Makes the switch final, or restores everything.
 * @param begin called when applications begin to wait
 */
async function decide(
  context: Context,
  definitions: HeldDefinitions,
  exchange: Exchange,
  begin: () => void,
): Promise<number> {
  const { move, source, comps, pause } = exchange;
  let exchanged = 0;
  try {
    // Applications wait only for the commit of this entry.
    const entry = await definitions.append(rerouteEntries(move.prepared), async (next) => {
      await comps.begin(next);
      begin();
      await pause.part('hold', () => comps.hold());
      await closeTables(context, exchange);
      exchanged = performance.now();
    });
    pause.end('decide', exchanged);
    return entry;
  } catch (error) {
    const entry = await insist(context, () => finalEntry(context, move));
    if (entry !== null) return entry;
    // Uses the open connections, because applications wait.
    await insist(context, async (again) => {
      if (again) await putBack(context, move);
      else {
        await unlockTables(source);
        await reopen(source, move);
      }
    });
    throw error;
  }
}

/** Closes the old tables, while the last changes are copied. */
async function closeTables(
  context: Context,
  { move, following, source, reader, pause }: Exchange,
): Promise<void> {
  await pause.part('lock', () => lockTables(source, move.tables));
  const close = async (): Promise<void> => {
    await pause.part('close', () => renameTables(source, toOld(move)));
    context.faultPoint('renamed');
  };
  await atBothShards(
    close(),
    pause.part('follow', () => awaitChanges(context, following, reader)),
  );
}
