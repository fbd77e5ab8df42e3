import { isDeadlineError, withDeadline } from '../../../../../base/core/abort.ts';
import { KlusterError } from '../../../../../base/core/errors/kluster-error.ts';
import type { SqlSession } from '../../../../../base/engines/sql.ts';
import type { ImportPlan } from '../../../core/plan.ts';
import { GaveUp, inAttempts, isConflict } from './attempts.ts';
import {
  beginClusterChange,
  clusterPass,
  commitClusterChange,
  oldClusterTransactions,
  setClusterStage,
  type Stage,
} from './cluster-gate.ts';
import { ObjectCopy, requireFreeObjectIds, requireReadableObjects } from './large-objects.ts';
import { copySequencesToCluster, copySequencesToSource } from './sequences.ts';
import {
  awaitSourceWriters,
  createSourceGate,
  holdSourceWriters,
  requireNoOtherCutOver,
  setSourceState,
  settledSourceState,
  sourceState,
  sourceWriters,
  stillWriting,
} from './source-gate.ts';
import { guardTables, unguardedTables } from './source-triggers.ts';

// Moves the writes from one side to the other. One transaction holds the writers while the last changes arrive. If it ends
// without closing its side, for whatever reason, writes go on there. Closing this side is the decision, and the only record
// of it that counts: the other side is opened only after it, by this attempt or by any later one.

type WithSession = <T>(signal: AbortSignal, run: (session: SqlSession) => Promise<T>) => Promise<T>;

export interface Sides {
  /** Of the import. */
  readonly name: string;
  readonly plan: Pick<ImportPlan, 'tables' | 'partitionedTables' | 'sequences' | 'omissions'>;
  /** Those of the source were left out. */
  readonly omitsLargeObjects?: boolean;
  /** Each call opens a new session. */
  readonly withSource: WithSession;
  /** As a superuser, in the import's database, without a pass. */
  readonly withCluster: WithSession;
}

/** Sessions that are in no transaction, and were opened before the pause. */
export interface Sessions {
  readonly source: SqlSession;
  readonly cluster: SqlSession;
}

type Step = (signal: AbortSignal, sessions: Sessions) => Promise<void>;

interface Steps {
  /** Waits until all that is committed on the side with the writes has reached the other one. */
  readonly arrived: Step;
  /** In ms; how long writes may pause. Default: 1000. */
  readonly pauseMs?: number | undefined;
  /** In ms; no attempt begins later. Default: a minute. */
  readonly patienceMs?: number | undefined;
  /** For tests. */
  readonly reached?: (place: 'held' | 'arrived' | 'decided') => Promise<void> | void;
}

export interface CutOverSteps extends Steps {
  /** Throws if definitions of the source have changed. The session may be in a transaction. */
  readonly unchanged: (source: SqlSession) => Promise<void>;
  /** Stores where the way back starts. */
  readonly markStart: Step;
}

interface Restoring {
  /** Sets back what the source needs for writes, in a transaction that commits after the decision. */
  readonly restore?: (source: SqlSession) => Promise<void>;
}

export interface ReturnSteps extends Steps, Restoring {
  /** Takes locks for `restore` before the pause, in the same transaction. */
  readonly lock?: (source: SqlSession) => Promise<void>;
}

export interface Switched {
  /** In ms; null if an interrupted attempt had made the decision, so that the pause was not measured. */
  readonly pauseMs: number | null;
  readonly attempts: number;
}

const defaults = { pauseMs: 1000, patienceMs: 60_000 };

/** Parts of the pause: for a lag that counts as small, for the end of the writers, and for all before the decision. The rest is for two commits. */
const share = { approach: 0.2, writers: 0.5, undecided: 0.75 };
const approachRounds = 5;

/** In ms; for the lag to end before the pause, and for transactions that hold no writers. */
const preparationMs = 20_000;

function withSessions<T>(
  sides: Sides,
  signal: AbortSignal,
  run: (sessions: Sessions) => Promise<T>,
): Promise<T> {
  return sides.withSource(signal, (source) =>
    sides.withCluster(signal, (cluster) => run({ source, cluster })),
  );
}

const idleLimit = (milliseconds: number): string =>
  `SET LOCAL idle_in_transaction_session_timeout = ${String(Math.ceil(milliseconds))}`;

const wrongStage = (wanted: string, stage: string): KlusterError =>
  new KlusterError('import_wrong_phase', `cannot ${wanted}: ${stage}`);

async function openSource({ name }: Sides, source: SqlSession): Promise<void> {
  await source.query('COMMIT');
  await setSourceState(source, name, 'returned');
}

/** Null: a gate of this import is missing, so that nothing can be switched. */
async function settle(
  sides: Sides,
  { restore }: Restoring,
  { source, cluster }: Sessions,
): Promise<Stage | null> {
  const { name, plan } = sides;
  const state = await settledSourceState(source, name);
  const stage = await beginClusterChange(cluster, name);
  if (state === 'cut over' && stage === 'following') {
    // The decision may not be on the source's disk yet.
    await setSourceState(source, name, 'cut over');
    await setClusterStage(cluster, name, 'cut over');
    await copySequencesToCluster(source, cluster, plan.sequences);
    await commitClusterChange(cluster);
    return 'cut over';
  }
  await cluster.query('ROLLBACK');
  if (state === 'cut over' && stage === 'returned') {
    await holdSourceWriters(source, { lockMs: preparationMs, idleMs: preparationMs });
    if ((await sourceState(source, name)) === 'cut over') {
      await restore?.(source);
      await copySequencesToSource(cluster, source, plan.sequences);
      await openSource(sides, source);
    } else await source.query('ROLLBACK');
  }
  return stage === 'other' ? null : stage;
}

/** Completes a switch that was decided, but interrupted. Returns the stage; `following` too if there are no gates. */
export function settleSwitch(sides: Sides, steps: Restoring, signal: AbortSignal): Promise<Stage> {
  return withSessions(sides, signal, async (sessions) => {
    const stage = await settle(sides, steps, sessions);
    if (stage !== null) return stage;
    const state = await sourceState(sessions.source, sides.name);
    return state === 'cut over' || state === 'sealed'
      ? 'cut over'
      : state === 'returned'
        ? state
        : 'following';
  });
}

/** Gives up after `milliseconds`. `work` says what it waits for. */
async function limited(
  milliseconds: number,
  signal: AbortSignal,
  work: (signal: AbortSignal, note: (what: string) => void) => Promise<void>,
): Promise<void> {
  let waitsFor = 'the last changes';
  try {
    await withDeadline(milliseconds, signal, (inner) =>
      work(inner, (what) => {
        waitsFor = what;
      }),
    );
  } catch (error) {
    if (signal.aborted || !isDeadlineError(error)) throw error;
    throw new GaveUp(
      `the limit of ${String(Math.round(milliseconds))} ms was reached while it waited for ${waitsFor}`,
    );
  }
}

/** Right before the pause. Each round has only the changes of the one before it, so the pause gets the shortest. */
function approach(steps: Steps, sessions: Sessions, signal: AbortSignal): Promise<void> {
  const shortMs = (steps.pauseMs ?? defaults.pauseMs) * share.approach;
  return limited(preparationMs / 2, signal, async (inner) => {
    for (let round = 0; round < approachRounds; round++) {
      const start = performance.now();
      await steps.arrived(inner, sessions);
      if (performance.now() - start < shortMs) return;
    }
  });
}

/** `free` is for the steps; the sessions of `held` have the two transactions. Returns the pause. */
async function tryCutOver(
  sides: Sides,
  steps: CutOverSteps,
  { free, held, attempt }: { readonly free: Sessions; readonly held: Sessions; readonly attempt: number },
  signal: AbortSignal,
): Promise<number> {
  const { name, plan } = sides;
  const { pauseMs = defaults.pauseMs } = steps;
  const tables = [...plan.tables, ...plan.partitionedTables];
  await requireNoOtherCutOver(held.source, name);
  await steps.unchanged(held.source);
  await createSourceGate(held.source, name);
  await guardTables(held.source, name, tables, attempt);
  // What can fail in the pause should fail here. It also fills the caches of these sessions.
  await copySequencesToCluster(held.source, held.cluster, plan.sequences);
  await limited(preparationMs, signal, (inner) => steps.arrived(inner, free));
  if ((await beginClusterChange(held.cluster, name)) !== 'following')
    throw new GaveUp('the gate of the cluster has changed');
  await held.cluster.query(idleLimit(preparationMs + pauseMs));
  await awaitSourceWriters(free.source, signal);
  await setClusterStage(held.cluster, name, 'cut over');
  await approach(steps, free, signal);

  const start = performance.now();
  await limited(pauseMs * share.undecided, signal, async (inner, note) => {
    note('the writers of the source');
    await holdSourceWriters(held.source, { lockMs: pauseMs * share.writers, idleMs: pauseMs }).catch(
      async (error: unknown) => {
        throw isConflict(error) ? stillWriting(await sourceWriters(free.source)) : error;
      },
    );
    await steps.reached?.('held');
    note('the last changes');
    const arriving = async (): Promise<void> => {
      await steps.arrived(inner, free);
      note('the definitions and sequences');
      await steps.markStart(inner, free);
    };
    const checking = async (): Promise<void> => {
      await requireNoOtherCutOver(held.source, name);
      await steps.unchanged(held.source);
      const [unguarded] = await unguardedTables(held.source, name, tables);
      if (unguarded !== undefined) throw new GaveUp(`the trigger of the import on ${unguarded} was disabled`);
      if ((await sourceState(held.source, name)) !== 'open')
        throw new GaveUp('the gate of the source has changed');
    };
    await Promise.all([arriving(), checking()]);
    // Last, because the rounds with changes set them too.
    await copySequencesToCluster(held.source, held.cluster, plan.sequences);
    // Without this session both sides would stay closed until the next attempt.
    await held.cluster.query('SELECT');
  });
  await steps.reached?.('arrived');
  await setSourceState(held.source, name, 'cut over');
  await held.source.query('COMMIT');
  await steps.reached?.('decided');
  await commitClusterChange(held.cluster);
  return performance.now() - start;
}

/** The same for the other direction. */
async function tryReturn(
  sides: Sides,
  steps: ReturnSteps,
  { free, held }: { readonly free: Sessions; readonly held: Sessions },
  signal: AbortSignal,
): Promise<number> {
  const { name, plan } = sides;
  const { pauseMs = defaults.pauseMs } = steps;
  await copySequencesToSource(held.cluster, held.source, plan.sequences);
  await limited(preparationMs, signal, (inner) => steps.arrived(inner, free));
  if ((await beginClusterChange(held.cluster, name)) !== 'cut over')
    throw new GaveUp('the gate of the cluster has changed');
  await holdSourceWriters(held.source, { lockMs: preparationMs / 2, idleMs: preparationMs + pauseMs });
  await steps.lock?.(held.source);
  await approach(steps, free, signal);
  const writersMs = Math.ceil(pauseMs * share.writers);
  await held.cluster.query(
    `SET LOCAL statement_timeout = ${String(writersMs)}; SET LOCAL lock_timeout = 0; ${idleLimit(pauseMs)}`,
  );

  const start = performance.now();
  await setClusterStage(held.cluster, name, 'returned', writersMs).catch(async (error: unknown) => {
    if (!isConflict(error)) throw error;
    const old = await oldClusterTransactions(free.cluster, writersMs);
    throw new GaveUp(
      `transactions that have written to the cluster did not end${old.length === 0 ? '' : `. The oldest: ${old.join('; ')}`}`,
    );
  });
  await limited(pauseMs * share.undecided - (performance.now() - start), signal, async (inner, note) => {
    await steps.reached?.('held');
    // The source need not wait for the other compute nodes: each holds its writers until it has the decision.
    await held.cluster.query('SET LOCAL statement_timeout = 0; SET LOCAL kluster.ddl_follow_timeout = 0');
    await steps.arrived(inner, free);
    note('the triggers and sequences of the source');
    await steps.restore?.(held.source);
    // Last, because the way back sets them too.
    await copySequencesToSource(held.cluster, held.source, plan.sequences);
  });
  await steps.reached?.('arrived');
  await commitClusterChange(held.cluster);
  await steps.reached?.('decided');
  await openSource(sides, held.source);
  return performance.now() - start;
}

interface Direction {
  readonly goal: string;
  readonly from: Stage;
  readonly to: Stage;
  readonly steps: Steps & Restoring;
  readonly attempt: (sessions: { free: Sessions; held: Sessions; attempt: number }) => Promise<number>;
}

const stageWords: Readonly<Record<Stage, string>> = {
  following: 'the import was not cut over',
  'cut over': 'the import was cut over',
  returned: 'the import has returned to the source',
};

function switchWrites(sides: Sides, direction: Direction, signal: AbortSignal): Promise<Switched> {
  const { goal, from, to, steps } = direction;
  const { patienceMs = defaults.patienceMs } = steps;
  return inAttempts({ goal, patienceMs, signal, reconnects: true }, (attempt) =>
    withSessions(sides, signal, async (free) => {
      const stage = await settle(sides, steps, free);
      if (stage === to) return { pauseMs: null, attempts: attempt };
      if (stage !== from) {
        throw wrongStage(
          goal,
          stage === null
            ? 'the gate of the import was removed from the cluster, which has accepted all changes since'
            : stageWords[stage],
        );
      }
      const pauseMs = await withSessions(sides, signal, (held) => direction.attempt({ free, held, attempt }));
      return { pauseMs: Math.round(pauseMs), attempts: attempt };
    }),
  );
}

/** Copies the large objects without a limit of time. Returns the step `arrived` with their later changes. */
async function withObjects(
  { arrived }: Steps,
  free: Sessions,
  copy: (sessions: Sessions) => Promise<void>,
): Promise<Step> {
  await copy(free);
  return async (signal, sessions) => {
    await copy(sessions);
    await arrived(signal, sessions);
  };
}

/**
 * After an error, `settleSwitch` tells which side has the writes.
 * @throws KlusterError import_switch_gave_up, import_wrong_phase, and what the steps throw
 */
export function cutOver(sides: Sides, steps: CutOverSteps, signal: AbortSignal): Promise<Switched> {
  const objects = new ObjectCopy({ pass: clusterPass(sides.name, 'following'), isShared: false });
  const attempt: Direction['attempt'] = async (sessions) => {
    if (sides.omitsLargeObjects !== true) await requireReadableObjects(sessions.free.source);
    const arrived =
      sides.omitsLargeObjects === true
        ? steps.arrived
        : await withObjects(steps, sessions.free, ({ source, cluster }) => objects.catchUp(source, cluster));
    return tryCutOver(sides, { ...steps, arrived }, sessions, signal);
  };
  return switchWrites(sides, { goal: 'cut over', from: 'following', to: 'cut over', steps, attempt }, signal);
}

/** Like `cutOver`. */
export function returnToSource(sides: Sides, steps: ReturnSteps, signal: AbortSignal): Promise<Switched> {
  // Tables that were left out stay writable on the source, and can have got new objects.
  const omitsTables =
    sides.plan.omissions?.names.some((name) => /^(?:rows of|table|schema) /u.test(name)) === true;
  const objects = new ObjectCopy({ pass: null, isShared: sides.omitsLargeObjects === true || omitsTables });
  const attempt: Direction['attempt'] = async (sessions) => {
    if ((await sourceState(sessions.held.source, sides.name)) !== 'cut over')
      throw wrongStage('return', 'the source does not refuse writes for this import any more');
    if (sides.omitsLargeObjects === true)
      await requireFreeObjectIds(sessions.free.source, sessions.free.cluster, sides.name);
    const arrived = await withObjects(steps, sessions.free, ({ source, cluster }) =>
      objects.catchUp(cluster, source),
    );
    return tryReturn(sides, { ...steps, arrived }, sessions, signal);
  };
  return switchWrites(sides, { goal: 'return', from: 'cut over', to: 'returned', steps, attempt }, signal);
}
