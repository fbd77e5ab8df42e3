import type { Static } from 'typebox';
import { linkedSignal } from '../../../core/abort.ts';
import { sleep } from '../../../core/timing.ts';
import { withPostgres } from '../../../engines/postgres/connection.ts';
import { EngineSqlError } from '../../../engines/sql-error.ts';
import type { SqlSession } from '../../../engines/sql.ts';
import type { RowsOptions } from '../../core/rows-progress.ts';
import { endFormerSessions } from '../../engines/postgres/rows/former-sessions.ts';
import { Progress, type CopiedTable, type Position } from '../../engines/postgres/rows/position.ts';
import { publish, requirePublished } from '../../engines/postgres/rows/publication.ts';
import { confirmedLsn, createSlot, takeSlot } from '../../engines/postgres/rows/slot.ts';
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
  /** Runs when all rows are copied, at least once. */
  readonly afterCopy: (source: SqlSession, cluster: SqlSession) => Promise<void>;
}

type Attempt = RowsOrder & RowsRun;

/** In ms. */
const reportMs = 100;
const definitionsMs = 5000;

async function claim(run: Attempt): Promise<Position | null> {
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

/** Makes the publication and the slot, unless the cluster has a position: then they must be there. */
async function begin(run: Attempt): Promise<Position> {
  const { name, progress, signal } = run;
  const stored = await claim(run);
  return withSource(run.source, signal, async (source) => {
    await endFormerSessions(source, name, run.turn);
    await run.requireSameDefinitions(source);
    if (stored !== null) {
      await takeSlot(source, { name, stored: stored.lsn }, signal);
      return stored;
    }
    const tables = await readSourceTables(source, run.plan.tables);
    await withTarget(run, ({ session }) => readTargetTables(session, tables));
    try {
      await publish(source, { name, tables }, signal);
      const position = { lsn: await createSlot(source, name, signal), begun: null };
      await withTarget(run, ({ session }) => progress.store(session, position));
      return position;
    } catch (error) {
      throw sourceFault(error);
    }
  });
}

/** Logical replication tells nothing of DDL, and stays silent about a table that has left the publication. */
function watchSource(run: Attempt): Promise<never> {
  return withSource(run.source, run.signal, async (source) => {
    for (;;) {
      const begun = performance.now();
      await run.requireSameDefinitions(source);
      await requirePublished(source, run.name, run.plan.tables);
      await confirmedLsn(source, run.name);
      await sleep(Math.max(definitionsMs, 50 * (performance.now() - begun)), run.signal);
    }
  });
}

async function reportLag({ report, signal }: Attempt, source: SourceChanges): Promise<never> {
  for (;;) {
    await sleep(reportMs, signal);
    report({ stage: 'following', lagMs: source.lagMs, transactions: source.transactions });
  }
}

function follow(run: Attempt, position: Position, copied: readonly CopiedTable[]): Promise<void> {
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
      const following = new Following(run, source, to);
      run.report({ error: null });
      await Promise.all([
        following.run(),
        reportLag(run, source),
        run.comparison > 0 && compareTables(run, following, { tables, number: run.comparison }),
      ]);
    });
  });
}

async function copyAndFollow(run: Attempt, position: Position): Promise<void> {
  const copied = await InitialCopy.run(run, position, run.bytesPerSecond);
  // Otherwise an earlier attempt has followed already.
  if (copied.every(({ snapshot }) => position.lsn <= snapshot.lsn))
    await withSource(run.source, run.signal, (source) =>
      withTarget(run, ({ session }) => run.afterCopy(source, session)),
    );
  await follow(run, position, copied);
}

/** Copies the rows, follows their changes and compares them, from where earlier attempts have ended. Ends only with an error. */
export function importRows(order: RowsOrder): Promise<void> {
  return patiently(order, async () => {
    const attempt = linkedSignal(order.signal);
    const run = { ...order, signal: attempt.signal, progress: new Progress(order.name) };
    try {
      const position = await begin(run);
      await Promise.all([copyAndFollow(run, position), watchSource(run)]);
    } finally {
      attempt.abort(new Error('the attempt has ended'));
      attempt.release();
    }
  });
}
