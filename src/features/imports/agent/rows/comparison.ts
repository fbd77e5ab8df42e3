import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { sleep } from '../../../../base/core/timing.ts';
import { hidden } from '../../../../base/core/user-values.ts';
import { EngineSqlError } from '../../../../base/engines/sql-error.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import { shownName } from '../../core/plan.ts';
import { differentBucket, differentKey, readBuckets, rowsIn } from '../../engines/postgres/rows/checksums.ts';
import { markWal } from '../../engines/postgres/rows/slot.ts';
import {
  beginSnapshot,
  qualified,
  sourceFault,
  turnToTable,
  withoutWriters,
} from '../../engines/postgres/rows/source-tables.ts';
import type { TargetTable } from '../../engines/postgres/rows/target-tables.ts';
import type { Following } from './following.ts';
import { withSourceRows, withTarget, type RowsRun } from './rows-run.ts';

/** In ms. After this time the next table gets new snapshots, because old ones keep both sides from removing old rows. */
const snapshotMs = 10_000;
/** Such a table begins a pass, because the cluster keeps earlier tables locked, and their TRUNCATE would stop the follower. */
const largeBytes = 64 * 1024 * 1024;
/** After so many passes that could not compare a table, its writers are stopped for the snapshot. */
const mostMisses = 5;
/** For a table whose writers cannot be stopped. */
const mostDifferences = 10;
const againMs = 1000;

interface Sessions {
  readonly source: SqlSession;
  /** On the source too, but outside of the snapshot. */
  readonly marker: SqlSession;
  readonly cluster: SqlSession;
}

/**
 * Compares all rows of both sides while they change, in snapshots that contain the same transactions.
 *
 * The source sends a transaction that waits for a synchronous standby before its own sessions see it. So a difference is
 * certain only in a snapshot that was taken while the table had no writers.
 */
class Comparison {
  readonly #run: RowsRun;
  readonly #following: Following;
  readonly #sessions: Sessions;
  readonly #differences = new Map<TargetTable, number>();
  readonly #large: ReadonlySet<number>;
  readonly #misses = new Map<TargetTable, number>();

  constructor(run: RowsRun, following: Following, sessions: Sessions) {
    this.#run = run;
    this.#following = following;
    this.#sessions = sessions;
    this.#large = new Set(run.plan.tables.filter(({ bytes }) => bytes > largeBytes).map(({ oid }) => oid));
  }

  /** Compares some of the tables. Returns the numbers of rows of the equal ones, by the oids of the source. */
  async pass(tables: readonly TargetTable[]): Promise<ReadonlyMap<number, number>> {
    const { source, cluster } = this.#sessions;
    const suspect = tables.find(
      (one) => this.#differences.has(one) || (this.#misses.get(one) ?? 0) >= mostMisses,
    );
    const { late, isExact } = await this.#takeSnapshots(suspect);
    for (const table of late) this.#misses.set(table, (this.#misses.get(table) ?? 0) + 1);
    const equal = new Map<number, number>();
    const end = performance.now() + snapshotMs;
    try {
      for (const table of tables.filter((one) => (isExact ? one === suspect : !late.has(one)))) {
        if (equal.size > 0 && this.#large.has(table.source.oid)) break;
        const rows = await this.#compare(table, isExact);
        if (rows !== null) equal.set(table.source.oid, rows);
        if (performance.now() > end) break;
      }
    } catch (error) {
      // The table was truncated or moved after the cluster's snapshot.
      if (!(error instanceof EngineSqlError) || error.sqlState !== '40001') throw error;
    }
    await Promise.all([source.query('ROLLBACK'), cluster.query('ROLLBACK')]);
    if (suspect !== undefined && !isExact) await sleep(againMs, this.#run.signal);
    return equal;
  }

  /** `isExact`: the snapshots serve only for the suspect, and certainly contain the same changes of it. */
  async #takeSnapshots(suspect: TargetTable | undefined) {
    const { source, marker, cluster } = this.#sessions;
    let isExact = false;
    const late = await this.#following.atOneMoment({
      async ofSource() {
        const quiet = suspect && (await withoutWriters(marker, suspect.source, () => beginSnapshot(source)));
        if (quiet === undefined || quiet === null) return beginSnapshot(source);
        isExact = true;
        return { sees: ({ lsn }) => lsn < quiet.lsn };
      },
      mark: () => markWal(marker, this.#run.name),
      ofCluster: () => this.#run.progress.beginSnapshot(cluster),
    });
    return { late, isExact };
  }

  /** Null: it needs other snapshots. */
  async #compare(table: TargetTable, isExact: boolean): Promise<number | null> {
    const { source, cluster } = this.#sessions;
    const ofSource = (error: unknown): never => {
      throw sourceFault(error, table.source);
    };
    if (!(await turnToTable(source, table.source).catch(ofSource))) return null;
    const sides = [
      { session: source, rows: `ONLY ${qualified(table.source)}` },
      { session: cluster, rows: table.rows },
    ] as const;
    const [original, copy] = await Promise.all([
      readBuckets(sides[0], table.source).catch(ofSource),
      readBuckets(sides[1], table.source),
    ]);
    const bucket = differentBucket(original, copy);
    if (bucket === undefined) return rowsIn(original);
    const count = (this.#differences.get(table) ?? 0) + 1;
    this.#differences.set(table, count);
    if (!isExact && count < mostDifferences) return null;
    const key = await differentKey(sides, table.source, bucket);
    throw new KlusterError(
      'import_rows_differ',
      `${shownName(table.source)} has ${String(rowsIn(original))} rows on the source and ${String(rowsIn(copy))} in the cluster, and they are not the same${key === undefined ? '' : `, such as the row with the key ${hidden}`}`,
      { userValues: key === undefined ? [] : [key] },
    );
  }
}

/**
 * Ends when all tables were found equal, also by earlier attempts of the comparison with this number.
 * @throws KlusterError import_rows_differ
 */
export function compareTables(
  run: RowsRun,
  following: Following,
  { tables, number }: { readonly tables: readonly TargetTable[]; readonly number: number },
): Promise<void> {
  const { progress } = run;
  const compare = async (sessions: Sessions): Promise<void> => {
    const comparison = new Comparison(run, following, sessions);
    for (;;) {
      const equal = await progress.comparedTables(sessions.cluster, number);
      const left = tables.filter(({ source }) => !equal.has(source.oid));
      const rows = [...equal.values()].reduce((sum, count) => sum + count, 0);
      run.report({ comparison: { tables: equal.size, rows, isDone: left.length === 0 } });
      if (left.length === 0) return;
      await progress.recordEqual(sessions.cluster, number, await comparison.pass(left));
    }
  };
  return withTarget(run, ({ session: cluster }) =>
    withSourceRows(run, (source) => withSourceRows(run, (marker) => compare({ source, marker, cluster }))),
  );
}
