import type { Static } from 'typebox';
import { linkedSignal } from '../../../../base/core/abort.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { sleep } from '../../../../base/core/timing.ts';
import { isResumable } from '../../../../base/engines/faults.ts';
import { EngineSqlError } from '../../../../base/engines/sql-error.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import type { RowsOptions } from '../../core/rows-progress.ts';
import type { Lsn } from '../../core/rows/snapshot.ts';
import { WalAges } from '../../core/rows/wal-ages.ts';
import { copySequencesToCluster, FollowedSequences } from '../../engines/postgres/gate/sequences.ts';
import { endFormerSessions, sessionName } from '../../engines/postgres/rows/former-sessions.ts';
import {
  awaitPrepared,
  Progress,
  type CopiedTable,
  type Position,
  type Start,
} from '../../engines/postgres/rows/position.ts';
import {
  identifyRows,
  publish,
  publishMore,
  releaseTables,
  requirePublished,
} from '../../engines/postgres/rows/publication.ts';
import { MissingRows } from '../../engines/postgres/rows/row-writer.ts';
import { confirmedLsn, createSlot, markWal, readWal, takeSlot } from '../../engines/postgres/rows/slot.ts';
import { readSourceTables, sourceFault } from '../../engines/postgres/rows/source-tables.ts';
import { readTargetTables } from '../../engines/postgres/rows/target-tables.ts';
import { WalStream } from '../../engines/postgres/rows/wal-stream.ts';
import { withSource } from '../../engines/postgres/source-connection.ts';
import { RefusedChange } from './change-applier.ts';
import { compareTables } from './comparison.ts';
import { Following } from './following.ts';
import { InitialCopy } from './initial-copy.ts';
import { applyRevision, unfinishedRevision } from './revision-steps.ts';
import { endTargetSessions, patiently, withTarget, type RowsRun } from './rows-run.ts';
import { SourceChanges, UnfitChange } from './source-changes.ts';

export interface RowsOrder extends Omit<RowsRun, 'progress'>, Static<typeof RowsOptions> {
  /** Throws if a definition of the source has changed. */
  readonly requireSameDefinitions: (source: SqlSession) => Promise<void>;
}

type Attempt = RowsOrder &
  RowsRun & {
    readonly ages: WalAges;
    /** Whether it only follows: it has created, copied and compared all that its plan has. */
    isSettled: boolean;
  };

/** In ms. */
const reportMs = 100;
const sampleMs = 1000;
const definitionsMs = 5000;

async function claim(run: Attempt): Promise<Start | null> {
  try {
    return await withTarget(run, async ({ session }) => {
      await session.query("SET lock_timeout = '2s'");
      return run.progress.claim(session, run.turn);
    });
  } catch (error) {
    if (error instanceof EngineSqlError && error.sqlState === '55P03') await endTargetSessions(run);
    throw error;
  }
}

/** Its name lets a later turn end it. */
const withControl = <T>(run: Attempt, work: (source: SqlSession) => Promise<T>): Promise<T> =>
  withSource(run.source, run.signal, work, { applicationName: sessionName(run.name, run.turn) });

const takeOwnSlot = (run: Attempt, source: SqlSession, { position, timeline }: Start): Promise<void> =>
  takeSlot(source, { name: run.name, stored: position.lsn, timeline }, run.signal);

/** @throws KlusterError import_source_changed if the plan is that of an earlier version, which cannot be revised */
async function isOutdated(run: Attempt, source: SqlSession): Promise<boolean> {
  try {
    await run.requireSameDefinitions(source);
    return false;
  } catch (error) {
    const hasChanged = error instanceof KlusterError && error.kind === 'import_source_changed';
    if (!hasChanged || run.plan.revision === undefined) throw error;
    return true;
  }
}

const ofSource = (error: unknown): never => {
  throw sourceFault(error);
};

/** Makes the publication and the slot, unless the cluster has a position: then they must be there. */
function begin(run: Attempt, stored: Start | null): Promise<Start> {
  const { name, progress, signal } = run;
  return withControl(run, async (source) => {
    const copied = await withTarget(run, async ({ session }) => {
      // From here on, a later turn finds the session on the source.
      await progress.requireOwn(session);
      await endFormerSessions(source, name, run.turn);
      if (stored !== null) await awaitPrepared(session, signal);
      return new Set((await progress.copiedTables(session)).map(({ table }) => table.oid));
    });
    const tables = await readSourceTables(
      source,
      run.plan.tables.filter(({ oid }) => !copied.has(oid)),
    );
    if (stored !== null) {
      await takeOwnSlot(run, source, stored);
      await releaseTables(source, name, run.plan.tables);
      await publishMore(source, { name, tables }, signal).catch(ofSource);
      return stored;
    }
    const { timeline } = await readWal(source);
    const lsn = await publish(source, { name, tables }, signal)
      .then(() => createSlot(source, name, signal))
      .catch(ofSource);
    const start = { position: { lsn, begun: null }, timeline };
    await withTarget(run, ({ session }) => progress.storeStart(session, start));
    return start;
  });
}

/**
 * Logical replication tells nothing of DDL, and stays silent about a table that has left the publication. The work goes on
 * after DDL, because a new plan would interrupt the table that is being copied or compared.
 */
function watchSource(run: Attempt): Promise<never> {
  const { name, plan, signal } = run;
  return withControl(run, async (source) => {
    let hasChanged = false;
    for (let checkAt = 0; ; await sleep(sampleMs, signal)) {
      if (run.isSettled) run.report({ definitions: hasChanged ? 'outdated' : 'current' });
      const { lsn } = await readWal(source);
      const now = performance.now();
      run.ages.add(lsn, now);
      if (now < checkAt) continue;
      hasChanged ||= await isOutdated(run, source);
      // A table may have lost its key.
      if (hasChanged)
        await identifyRows(source, { name, tables: await readSourceTables(source, plan.tables) }, signal);
      else
        await requirePublished(source, name, plan.tables).catch(async (error: unknown) => {
          if (!(await isOutdated(run, source))) throw error;
        });
      await confirmedLsn(source, name);
      checkAt = now + Math.max(definitionsMs, 50 * (performance.now() - now));
      await releaseTables(source, name, plan.tables);
    }
  });
}

async function reportLag({ report, signal, ages }: Attempt, source: SourceChanges): Promise<never> {
  for (;;) {
    await sleep(reportMs, signal);
    const unread = ages.ageBehind(source.position.lsn, performance.now());
    const lagMs = unread === null ? null : Math.max(unread, source.lagMs);
    report({ stage: 'following', lagMs, transactions: source.transactions });
  }
}

/** @param end null: for ever */
function follow(
  run: Attempt,
  { position, end }: { readonly position: Position; readonly end: Lsn | null },
  copied: readonly CopiedTable[],
  sequences: FollowedSequences,
): Promise<void> {
  return withTarget(run, async (to) => {
    const tables = await readTargetTables(
      to.session,
      copied.map(({ table }) => table),
    );
    const followed = copied.flatMap(({ snapshot }, place) => {
      const table = tables[place];
      return table === undefined ? [] : [{ table, snapshot }];
    });
    await WalStream.with(run.source, { name: run.name, from: position.lsn }, run.signal, async (stream) => {
      const source = new SourceChanges(stream, followed, position);
      const following = new Following(run, source, to, sequences);
      run.report({ error: null });
      const settle = async (): Promise<void> => {
        if (run.comparison > 0) await compareTables(run, following, { tables, number: run.comparison });
        run.isSettled = true;
      };
      const work = end === null ? Promise.all([following.run(), settle()]) : following.catchUp(end);
      await Promise.race([work, reportLag(run, source)]);
    });
  });
}

/** Returns when it has run the late steps of a revision. They change what the follower knows about the tables. */
async function copyAndFollow(run: Attempt, start: Start): Promise<void> {
  const { position } = start;
  const copied = await InitialCopy.run(run, position, run.bytesPerSecond);
  await withControl(run, async (source) => {
    // Otherwise an earlier attempt has followed already.
    if (copied.length === 0 || copied.some(({ snapshot }) => position.lsn <= snapshot.lsn)) {
      await withTarget(run, async ({ session }) => {
        await copySequencesToCluster(source, session, run.plan.sequences);
        await awaitPrepared(session, run.signal);
      });
    }
    // The copy may have taken hours.
    await takeOwnSlot(run, source, start);
  });
  const revision = await unfinishedRevision(run, 'late');
  await withControl(run, async (source) => {
    const end = revision && (await markWal(source, run.name));
    await follow(run, { position, end }, copied, new FollowedSequences(source, run.plan.sequences));
  });
  if (revision !== null) await applyRevision(run, revision, 'late');
}

/**
 * @param refused the oids of the tables that were copied again for a refused change. A second one stops the import.
 * @returns false if it cannot go on with this plan
 */
async function attempt(order: RowsOrder, ages: WalAges, refused: Set<number>): Promise<boolean> {
  const linked = linkedSignal(order.signal);
  const run = { ...order, ages, signal: linked.signal, progress: new Progress(order.name), isSettled: false };
  try {
    const stored = await claim(run);
    const revision = await unfinishedRevision(run, 'early');
    if (revision !== null) await applyRevision(run, revision, 'early');
    try {
      const start = await begin(run, stored);
      await Promise.race([copyAndFollow(run, start), watchSource(run)]);
      return true;
    } catch (error) {
      if (isResumable(error)) throw error;
      // DDL has many symptoms, such as a row that violates a key which only the cluster still has.
      if (await withControl(run, (source) => isOutdated(run, source))) return false;
      const isFirstRefusal = error instanceof RefusedChange && !refused.has(error.oid);
      if (!(error instanceof UnfitChange || isFirstRefusal) || run.plan.revision === undefined) throw error;
      // No plan has seen this definition, as when a new column was renamed. A new copy contains the change.
      await withTarget(run, ({ session }) =>
        run.progress.revise(session, { discarded: [error.oid], widened: [] }),
      );
      if (isFirstRefusal) refused.add(error.oid);
      run.report({ definitions: 'applying' });
      return true;
    }
  } finally {
    linked.abort(new Error('the attempt has ended'));
    linked.release();
  }
}

/** Copies the rows, follows their changes and compares them, from where earlier attempts have ended. Ends only with an error. */
export async function importRows(order: RowsOrder): Promise<void> {
  const ages = new WalAges();
  const refused = new Set<number>();
  const work = (): Promise<boolean> =>
    attempt(order, ages, refused).catch((error: unknown) => {
      // The next attempt waits for unfinished commits.
      if (error instanceof MissingRows) return attempt(order, ages, refused);
      throw error;
    });
  while (await patiently(order, work));
  // The manager replaces the operation.
  for (; ; await sleep(sampleMs, order.signal))
    order.report({ definitions: 'outdated', lagMs: null, error: null });
}
