import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { ComputeNode } from '../../../../base/core/model.ts';
import { withPostgres } from '../../../../base/engines/postgres/connection.ts';
import {
  appliedDefinition,
  beginHolding,
  rerouteStatement,
  tableUsers,
} from '../../../../base/engines/postgres/routes.ts';
import { EngineSqlError } from '../../../../base/engines/sql-error.ts';
import type { SqlAddress, SqlSession } from '../../../../base/engines/sql.ts';
import { until } from '../../../../base/core/timing.ts';
import { withAll, type Opener } from '../../../../base/core/worker-pool.ts';
import type { ExpandPrepared } from '../../../../control/catalog/moves/move-plan.ts';
import type { ShardNow } from '../../../../control/missions/nodes/shard-now.ts';

/** One database of one compute node. */
interface Place {
  readonly comp: ComputeNode;
  readonly address: SqlAddress;
  /** The statement that sets the new shard for the tables of this database. */
  readonly statement: string;
}

interface HeldPlace extends Place {
  readonly session: SqlSession;
}

/** In ms; if transactions hold the tables longer, the attempt ends, because all later statements wait too. */
const lockMs = 100;
const followMs = 10_000;
/** In ms; long, because connecting takes time on a busy machine. */
const connectTimeoutMs = 15_000;
const lockNotAvailable = '55P03';

/** The entries of the definitions log, one statement per database. */
export function rerouteEntries({
  tables,
  target,
}: ExpandPrepared): readonly { database: string; source: string }[] {
  return [...Map.groupBy(tables, ({ homeDatabase }) => homeDatabase)].map(([database, found]) => ({
    database,
    source: rerouteStatement(found, target),
  }));
}

/** Sessions with all active compute nodes, to lock the tables everywhere and release them again. */
export class ComputeSessions {
  readonly #places: readonly HeldPlace[];
  readonly #tables: ExpandPrepared['tables'];

  private constructor(places: readonly HeldPlace[], { tables }: ExpandPrepared) {
    this.#places = places;
    this.#tables = tables;
  }

  static async with<T>(
    { comps, access }: ShardNow,
    prepared: ExpandPrepared,
    signal: AbortSignal,
    work: (sessions: ComputeSessions) => Promise<T>,
  ): Promise<T> {
    const account = access.account('compute_superuser');
    const entries = rerouteEntries(prepared);
    const places = comps
      .filter(({ status }) => status === 'active')
      .flatMap((comp) =>
        entries.map(({ database, source }): Place => ({
          comp,
          statement: source,
          address: { hostaddr: comp.hostaddr, port: comp.port, ...account, database, connectTimeoutMs },
        })),
      );
    const openers = places.map(
      (place): Opener<HeldPlace> =>
        (use) =>
          withPostgres(place.address, signal, (session) => use({ ...place, session })),
    );
    return withAll(openers, (held) => work(new ComputeSessions(held, prepared)));
  }

  /** Waits until all compute nodes have applied this entry of the definitions log. */
  async awaitEntry(entry: number, signal: AbortSignal): Promise<void> {
    for (const { comp, session } of this.#places) {
      await until(signal, followMs, `${comp.name} to apply the DDL log`, async () => {
        const applied = await appliedDefinition(session);
        return applied >= entry ? true : `it is at ${String(applied)} of ${String(entry)}`;
      });
    }
  }

  /**
   * Begins the transactions, so that `hold` and `release` need only one statement.
   * @param entry the entry of the definitions log with the new shard
   */
  async begin(entry: number): Promise<void> {
    await Promise.all(this.#places.map(({ session }) => beginHolding(session, lockMs, entry)));
  }

  /**
   * Locks the tables on all compute nodes; statements on them wait from now on.
   * @throws KlusterError tables_in_use
   */
  async hold(): Promise<void> {
    const held = await Promise.allSettled(
      this.#places.map(({ session, statement }) => session.query(statement)),
    );
    const failed = held.find((result) => result.status === 'rejected');
    if (failed === undefined) return;
    const reason: unknown = failed.reason;
    if (!(reason instanceof EngineSqlError) || reason.sqlState !== lockNotAvailable) throw reason;
    // Releases all locks at once, so that no statement waits any longer.
    await Promise.all(this.#places.map(({ session }) => session.query('ROLLBACK')));
    const busy = this.#places[held.indexOf(failed)];
    const users = busy === undefined ? [] : await tableUsers(busy.session, this.#tables);
    const who = users.length === 0 ? 'a transaction that has ended meanwhile' : users.join('; ');
    throw new KlusterError(
      'tables_in_use',
      `the tables are used on ${busy?.comp.name ?? 'a compute node'} by ${who}`,
      { cause: reason },
    );
  }

  /**
   * Releases the tables with their new shard.
   * @returns the compute nodes that could not be updated; they read the change from the definitions log
   */
  async release(): Promise<readonly string[]> {
    const released = await Promise.allSettled(this.#places.map(({ session }) => session.query('COMMIT')));
    return this.#places.flatMap(({ comp }, index) =>
      released[index]?.status === 'rejected' ? [comp.name] : [],
    );
  }
}
