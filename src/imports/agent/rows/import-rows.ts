import type { Static } from 'typebox';
import { linkedSignal } from '../../../core/abort.ts';
import { sleep } from '../../../core/timing.ts';
import { withPostgres } from '../../../engines/postgres/connection.ts';
import { EngineSqlError } from '../../../engines/sql-error.ts';
import type { SqlSession } from '../../../engines/sql.ts';
import type { RowsOptions } from '../../core/rows-progress.ts';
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
import { publish, requirePublished } from '../../engines/postgres/rows/publication.ts';
import { MissingRows } from '../../engines/postgres/rows/row-writer.ts';
import { confirmedLsn, createSlot, readWal, takeSlot } from '../../engines/postgres/rows/slot.ts';
import { readSourceTables, sourceFault } from '../../engines/postgres/rows/source-tables.ts';
import { readTargetTables } from '../../engines/postgres/rows/target-tables.ts';
import { WalStream } from '../../engines/postgres/rows/wal-stream.ts';
import { withSource } from '../../engines/postgres/source-connection.ts';
import { compareTables } from './comparison.ts';
import { Following } from './following.ts';
import { InitialCopy } from './initial-copy.ts';
import { patiently, withTarget, type RowsRun } from './rows-run.ts';
import { SourceChanges } from './source-changes.ts';

export interface RowsOrder extends Omit<RowsRun, 'progress'>, Static<typeof RowsOptions> {
  /** Throws if a definition of the source has changed. */
  readonly requireSameDefinitions: (source: SqlSession) => Promise<void>;
}

type Attempt = RowsOrder & RowsRun & { readonly ages: WalAges };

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
    if (error instanceof EngineSqlError && error.sqlState === '55P03')
      await Promise.allSettled(
        run.comps.map((comp) =>
          withPostgres(comp, run.signal, (session) => endFormerSessions(session, run.name, run.turn)),
        ),
      );
    throw error;
  }
}

/** Its name lets a later turn end it. */
const withControl = <T>(run: Attempt, work: (source: SqlSession) => Promise<T>): Promise<T> =>
  withSource(run.source, run.signal, work, { applicationName: sessionName(run.name, run.turn) });

const takeOwnSlot = (run: Attempt, source: SqlSession, { position, timeline }: Start): Promise<void> =>
  takeSlot(source, { name: run.name, stored: position.lsn, timeline }, run.signal);

/** Makes the publication and the slot, unless the cluster has a position: then they must be there. */
async function begin(run: Attempt): Promise<Start> {
  const { name, progress, signal } = run;
  const stored = await claim(run);
  return withControl(run, async (source) => {
    await withTarget(run, async ({ session }) => {
      // From here on, a later turn finds the session on the source.
      await progress.requireOwn(session);
      await endFormerSessions(source, name, run.turn);
      if (stored !== null) await awaitPrepared(session, signal);
    });
    await run.requireSameDefinitions(source);
    if (stored !== null) {
      await takeOwnSlot(run, source, stored);
      return stored;
    }
    const { timeline } = await readWal(source);
    const tables = await readSourceTables(source, run.plan.tables);
    await withTarget(run, ({ session }) => readTargetTables(session, tables));
    const lsn = await publish(source, { name, tables }, signal)
      .then(() => createSlot(source, name, signal))
      .catch((error: unknown) => {
        throw sourceFault(error);
      });
    const start = { position: { lsn, begun: null }, timeline };
    await withTarget(run, ({ session }) => progress.storeStart(session, start));
    return start;
  });
}

/** Logical replication tells nothing of DDL, and stays silent about a table that has left the publication. */
function watchSource(run: Attempt): Promise<never> {
  return withControl(run, async (source) => {
    for (let checkAt = 0; ; await sleep(sampleMs, run.signal)) {
      const { lsn } = await readWal(source);
      const now = performance.now();
      run.ages.add(lsn, now);
      if (now < checkAt) continue;
      await run.requireSameDefinitions(source);
      await requirePublished(source, run.name, run.plan.tables);
      await confirmedLsn(source, run.name);
      checkAt = now + Math.max(definitionsMs, 50 * (performance.now() - now));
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

function follow(
  run: Attempt,
  position: Position,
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
      await Promise.all([
        following.run(),
        reportLag(run, source),
        run.comparison > 0 && compareTables(run, following, { tables, number: run.comparison }),
      ]);
    });
  });
}

async function copyAndFollow(run: Attempt, start: Start): Promise<void> {
  const { position } = start;
  const copied = await InitialCopy.run(run, position, run.bytesPerSecond);
  await withControl(run, async (source) => {
    // Otherwise an earlier attempt has followed already.
    if (copied.every(({ snapshot }) => position.lsn <= snapshot.lsn)) {
      await withTarget(run, async ({ session }) => {
        await copySequencesToCluster(source, session, run.plan.sequences);
        await awaitPrepared(session, run.signal);
      });
    }
    // The copy may have taken hours.
    await takeOwnSlot(run, source, start);
  });
  await withControl(run, (source) =>
    follow(run, position, copied, new FollowedSequences(source, run.plan.sequences)),
  );
}

/** Copies the rows, follows their changes and compares them, from where earlier attempts have ended. Ends only with an error. */
export function importRows(order: RowsOrder): Promise<void> {
  const ages = new WalAges();
  const attempt = async (): Promise<void> => {
    const linked = linkedSignal(order.signal);
    const run = { ...order, ages, signal: linked.signal, progress: new Progress(order.name) };
    try {
      const start = await begin(run);
      await Promise.all([copyAndFollow(run, start), watchSource(run)]);
    } finally {
      linked.abort(new Error('the attempt has ended'));
      linked.release();
    }
  };
  return patiently(order, () =>
    attempt().catch((error: unknown) => {
      // The next attempt waits for unfinished commits.
      if (error instanceof MissingRows) return attempt();
      throw error;
    }),
  );
}
