import { KlusterError } from '../../../core/errors/kluster-error.ts';
import { EngineSqlError } from '../../../engines/sql-error.ts';
import type { SqlSession } from '../../../engines/sql.ts';
import { shownName } from '../../core/plan.ts';
import { differentBucket, differentKey, readBuckets, rowsIn } from '../../engines/postgres/rows/checksums.ts';
import { markWal } from '../../engines/postgres/rows/slot.ts';
import {
  beginSnapshot,
  qualified,
  sourceFault,
  turnToTable,
} from '../../engines/postgres/rows/source-tables.ts';
import type { TargetTable } from '../../engines/postgres/rows/target-tables.ts';
import type { Following } from './following.ts';
import { withSourceRows, withTarget, type RowsRun } from './rows-run.ts';

/** In ms. After this time the next table gets new snapshots, because old ones keep both sides from removing old rows. */
const snapshotMs = 10_000;
/**
 * A table counts as different in this many pairs of snapshots. One pair can be unequal without a fault: the source sends a
 * transaction that waits for a synchronous standby before its own sessions see it.
 */
const mostDifferences = 3;

interface Sessions {
  readonly source: SqlSession;
  /** On the source too, but outside of the snapshot. */
  readonly marker: SqlSession;
  readonly cluster: SqlSession;
}

/** Compares all rows of both sides while they change, in snapshots that contain the same transactions. */
class Comparison {
  readonly #run: RowsRun;
  readonly #following: Following;
  readonly #sessions: Sessions;
  readonly #differences = new Map<TargetTable, number>();

  constructor(run: RowsRun, following: Following, sessions: Sessions) {
    this.#run = run;
    this.#following = following;
    this.#sessions = sessions;
  }

  /** Compares some of the tables. Returns the numbers of rows of the equal ones, by the oids of the source. */
  async pass(tables: readonly TargetTable[]): Promise<ReadonlyMap<number, number>> {
    const { source, marker, cluster } = this.#sessions;
    const late = await this.#following.atOneMoment({
      ofSource: () => beginSnapshot(source),
      mark: () => markWal(marker, this.#run.name),
      ofCluster: () => this.#run.progress.beginSnapshot(cluster),
    });
    const equal = new Map<number, number>();
    const end = performance.now() + snapshotMs;
    try {
      for (const table of tables.filter((one) => !late.has(one))) {
        const rows = await this.#compare(table);
        if (rows !== null) equal.set(table.source.oid, rows);
        if (performance.now() > end) break;
      }
    } catch (error) {
      // The table was truncated or moved after the cluster's snapshot.
      if (!(error instanceof EngineSqlError) || error.sqlState !== '40001') throw error;
    }
    await Promise.all([source.query('ROLLBACK'), cluster.query('ROLLBACK')]);
    return equal;
  }

  /** Null: it needs other snapshots. */
  async #compare(table: TargetTable): Promise<number | null> {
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
    if (count < mostDifferences) return null;
    const key = await differentKey(sides, table.source, bucket);
    throw new KlusterError(
      'import_rows_differ',
      `${shownName(table.source)} has ${String(rowsIn(original))} rows on the source and ${String(rowsIn(copy))} in the cluster, and they are not the same${key === undefined ? '' : `, such as the row with the key ${key}`}`,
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
