import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { Epoch } from '../../../base/core/ids.ts';
import type { HostPort } from '../../../base/core/model.ts';
import { retry } from '../../../base/core/retry.ts';
import { sleep } from '../../../base/core/timing.ts';
import { MysqlSession, withMysql, type MysqlLink } from '../../../base/engines/mysql/session/connection.ts';
import { EngineSqlError } from '../../../base/engines/sql-error.ts';
import {
  defaultConnectTimeoutMs,
  defaultStatementTimeoutMs,
  type SqlAddress,
  type SqlParameter,
  type SqlSession,
  type TlsOf,
} from '../../../base/engines/sql.ts';
import type { Bell } from '../../../base/system/bell.ts';
import { noticingChanges, type Bells, newBells } from './changes.ts';
import { isCommitted, markCommit } from './commit-marks.ts';
import { ConnectionPool } from './connection-pool.ts';
import { isAway, isLockConflict, MetadataError, metadataError } from './metadata-error.ts';
import { timestampText, type Sql, type SqlValue } from './sql.ts';
import { beginWrite, killLeadershipHolders, newTerm, requireCurrent } from './terms.ts';

export interface MetadataOptions {
  readonly hostaddr: string;
  readonly port: number;
  readonly user: string;
  readonly password: string;
  /** Default `kunlun_metadata_db`, which existing clients expect. */
  readonly database?: string;
  /** Maximum number of open connections; default 8. */
  readonly connectionLimit?: number;
  /** In ms, per statement; default 10000. */
  readonly statementTimeoutMs?: number;
  /** Whether the server must prove its identity; default: no. */
  readonly tlsOf?: TlsOf;
}

export const metadataDatabaseName = 'kunlun_metadata_db';

/** In ms; long, because schema changes copy or create many files (one per partition). */
const definitionTimeoutMs = 60_000;
/** Number of attempts after deadlocks, so that conflicts under load do not cause errors. */
const writeAttempts = 6;
const conflictDelays = { firstDelayMs: 40, maximumDelayMs: 1000 };
const closeGraceMs = 5000;
/** In ms; time to wait for a new primary of the metadata cluster, which normally takes seconds. */
const movingMs = 15_000;
const movingPollMs = 100;
const termAttempts = 5;
/** For failovers, and one for the listener. */
const repairConnections = 9;
/** So many of them stay open, because clusters may use up the max_connections of the server. */
const reserveConnections = 5;
/** In ms; otherwise a firewall may forget a connection of the reserve. */
const keepAliveMs = 60_000;

/** What the handles of one term have in common. */
interface Shared extends Bells {
  readonly pools: Readonly<Record<'general' | 'repairs', ConnectionPool>>;
  epoch: Epoch | undefined;
}

/**
 * Settings of every session: UTC, and lock timeouts shorter than the statement timeout. `write` sets READ
 * COMMITTED for its transactions, because it must see changes that were committed while it waited for a lock.
 */
const sessionSettings = `SET SESSION time_zone = '+00:00', innodb_lock_wait_timeout = 5, lock_wait_timeout = 8`;

function bindable(value: SqlValue): SqlParameter {
  return value instanceof Date ? timestampText(value) : value;
}

/** Converts errors of the engine layer into errors of the metadata database. */
async function translated<T>(run: () => Promise<T>): Promise<T> {
  try {
    return await run();
  } catch (error) {
    throw error instanceof EngineSqlError ? metadataError(error) : error;
  }
}

function transactionSql(session: SqlSession): Sql {
  return {
    rows: async (text, parameters, parse) => {
      const rows = await translated(() => session.rows(text, parameters.map(bindable)));
      return rows.map((row) => parse(row));
    },
    execute: (text, parameters = []) => translated(() => session.execute(text, parameters.map(bindable))),
  };
}

/** Signal for callers without one. */
const never = (): AbortSignal => new AbortController().signal;

/**
 * The metadata database as used by one manager. Reads see a consistent snapshot. Writes are transactions
 * under the manager's epoch, so a manager that no longer leads cannot change anything.
 */
export class MetadataDatabase {
  private readonly pool: ConnectionPool;
  /** How successful transactions end. */
  private readonly ending: 'COMMIT' | 'ROLLBACK';
  private readonly shared: Shared;

  private constructor(shared: Shared, pool = shared.pools.general, ending: 'COMMIT' | 'ROLLBACK' = 'COMMIT') {
    this.shared = shared;
    this.pool = pool;
    this.ending = ending;
  }

  /** Rings when the catalog has changed in this term, or something else that the loops of the leader read. */
  get changes(): Bell {
    return this.shared.changes;
  }

  /** Rings only for the changes that may concern machines, clusters and their nodes. */
  get layoutChanges(): Bell {
    return this.shared.layoutChanges;
  }

  /** With the administrator's account, for connections outside of the pool. */
  get address(): SqlAddress {
    return this.pool.address;
  }

  /** Does not connect yet; the first statement does. */
  static open(options: MetadataOptions): MetadataDatabase {
    const address: SqlAddress = {
      hostaddr: options.hostaddr,
      port: options.port,
      user: options.user,
      password: options.password,
      database: options.database ?? metadataDatabaseName,
      connectTimeoutMs: defaultConnectTimeoutMs,
      keepAliveMs,
      statementTimeoutMs: options.statementTimeoutMs ?? defaultStatementTimeoutMs,
      ...(options.tlsOf && { tlsOf: options.tlsOf }),
    };
    const pool = (limit: number): ConnectionPool =>
      new ConnectionPool({
        address,
        limit,
        waitMs: address.statementTimeoutMs ?? defaultStatementTimeoutMs,
        prepare: async (link, signal) => {
          await new MysqlSession(address, signal, link).query(sessionSettings);
        },
      });
    const pools = { general: pool(options.connectionLimit ?? 8), repairs: pool(repairConnections) };
    return new MetadataDatabase({ pools, ...newBells(), epoch: undefined });
  }

  /**
   * A handle with its own epoch on the same connections. Code with a handle of an earlier term can no longer
   * write.
   */
  forAnotherTerm(): MetadataDatabase {
    return new MetadataDatabase({ ...this.shared, ...newBells(), epoch: undefined });
  }

  /** A handle in the same term with connections that jobs, requests and routine work never get. */
  forRepairs(): MetadataDatabase {
    return new MetadataDatabase(this.shared, this.shared.pools.repairs);
  }

  /** Opens the connections for repairs before they are needed. Costs nothing while they are open. */
  keepReserve(signal: AbortSignal): Promise<void> {
    return translated(() => this.shared.pools.repairs.keepOpen(reserveConnections, signal));
  }

  /**
   * Sets the primary of the metadata cluster. From now on statements wait during a change of the primary
   * instead of failing.
   */
  lead(primary: HostPort): void {
    for (const pool of Object.values(this.shared.pools)) pool.lead(primary);
  }

  /** The administrator has this password now. Present connections end after their transactions. */
  logInAs(account: Pick<SqlAddress, 'user' | 'password'>): void {
    for (const pool of Object.values(this.shared.pools)) pool.logInAs(account);
  }

  /**
   * A handle in the same term whose writes are rolled back. It is used to test whether a change would be
   * possible.
   */
  forRehearsal(): MetadataDatabase {
    return new MetadataDatabase({ ...this.shared, ...newBells() }, this.pool, 'ROLLBACK');
  }

  /** The server that new connections use. */
  get server(): HostPort {
    const { hostaddr, port } = this.address;
    return { hostaddr, port };
  }

  /** Name of the database. */
  get name(): string {
    return this.address.database ?? metadataDatabaseName;
  }

  /** The epoch for `write`; undefined before `beginTerm`. */
  get epoch(): Epoch | undefined {
    return this.shared.epoch;
  }

  /** Runs a read-only transaction with a consistent snapshot. */
  read<T>(run: (sql: Sql) => Promise<T>, signal: AbortSignal = never()): Promise<T> {
    const attempt = (): Promise<T> =>
      this.transaction({ begin: ['START TRANSACTION READ ONLY'], signal }, run);
    return this.moving(signal, attempt);
  }

  /** Reads without a transaction, which saves two round trips. Each statement has its own snapshot. */
  peek<T>(run: (sql: Sql) => Promise<T>, signal: AbortSignal = never()): Promise<T> {
    const attempt = async (): Promise<T> => {
      for (;;) {
        const { link, reused } = await this.pool.acquire(signal);
        try {
          const result = await run(transactionSql(new MysqlSession(this.address, signal, link)));
          this.pool.release(link);
          return result;
        } catch (error) {
          this.pool.discard(link);
          // The server had closed an idle connection.
          if (!(reused && error instanceof MetadataError && error.connectionLost)) throw error;
        }
      }
    };
    return this.moving(signal, () => translated(attempt));
  }

  /**
   * Runs one transaction. Fails with `stale_epoch` if another manager has become the leader, and with
   * `not_leader` if this one never was. `run` is repeated after a deadlock, a lock timeout or a failover, so
   * it must have no effects besides `sql`. If the connection breaks during COMMIT and the server has no
   * replicas, the error says that the outcome is unknown.
   */
  async write<T>(run: (sql: Sql) => Promise<T>, signal: AbortSignal = never()): Promise<T> {
    const due = new Set<keyof Bells>();
    const once = this.onceOnly(this.requireEpoch(), (sql) => run(noticingChanges(sql, due)), signal);
    return retry(
      { ...conflictDelays, attempts: writeAttempts, signal, jitter: true, when: isLockConflict },
      () => this.moving(signal, once),
    ).finally(() => {
      // Also after an error, because the outcome of a commit can be unknown.
      for (const bell of due) this.shared[bell].ring();
    });
  }

  /**
   * An attempt to write that can be repeated until it succeeds. It is committed only once, even if the
   * primary changes meanwhile.
   */
  private onceOnly<T>(epoch: Epoch, run: (sql: Sql) => Promise<T>, signal: AbortSignal): () => Promise<T> {
    /** The last attempt whose COMMIT may have succeeded. */
    let former: { readonly mark: string; readonly result: T } | undefined;
    return () =>
      this.transaction({ begin: beginWrite, signal }, async (sql) => {
        if (former !== undefined && (await isCommitted(sql, former.mark))) return former.result;
        await requireCurrent(sql, epoch);
        const mark = this.pool.isLed ? await markCommit(sql) : undefined;
        const result = await run(sql);
        if (mark !== undefined) former = { mark, result };
        return result;
      });
  }

  /**
   * Runs statements that MySQL commits implicitly (CREATE, ALTER, DROP), in sequence on a separate
   * connection. The epoch is checked first and cannot change until `run` has ended. There is no rollback, so
   * each statement must be repeatable (IF NOT EXISTS …).
   */
  async define<T>(run: (session: SqlSession) => Promise<T>, signal: AbortSignal = never()): Promise<T> {
    if (this.ending === 'ROLLBACK') throw new TypeError('DDL cannot be tried: MySQL commits it at once');
    const epoch = this.requireEpoch();
    return this.transaction({ begin: beginWrite, signal }, async (sql) => {
      await requireCurrent(sql, epoch);
      return this.administer(run, signal);
    }).finally(() => this.layoutChanges.ring());
  }

  /**
   * Runs work on a separate connection, without a transaction and without an epoch. Only for work that
   * needs no epoch, such as creating the schema or ending sessions. Statements may take a minute.
   */
  administer<T>(run: (session: SqlSession) => Promise<T>, signal: AbortSignal = never()): Promise<T> {
    const address = { ...this.address, statementTimeoutMs: definitionTimeoutMs };
    return translated(() =>
      withMysql(address, signal, async (session) => {
        await session.query(sessionSettings);
        return run(session);
      }),
    );
  }

  /**
   * Begins a new term. After its commit, writes under earlier epochs are refused. A running transaction of
   * the former leader gets one second; then its connection is killed, because a suspended process could block
   * the new term for ever.
   * @param atLeast a lower limit for the new epoch
   */
  async beginTerm(holder: string, signal: AbortSignal = never(), atLeast = 1): Promise<Epoch> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        this.shared.epoch = await this.administer((session) => newTerm(session, holder, atLeast), signal);
        return this.shared.epoch;
      } catch (error) {
        if (!isLockConflict(error) || attempt >= termAttempts) throw error;
        await this.administer(killLeadershipHolders, signal);
      }
    }
  }

  /** Waits up to five seconds for running transactions, then closes all connections. */
  async close(): Promise<void> {
    await Promise.all(Object.values(this.shared.pools).map((pool) => pool.close(closeGraceMs)));
  }

  /** Repeats an attempt while the primary is being replaced. */
  private async moving<T>(signal: AbortSignal, attempt: () => Promise<T>): Promise<T> {
    if (!this.pool.isLed) return attempt();
    const deadline = performance.now() + movingMs;
    for (;;) {
      try {
        return await attempt();
      } catch (error) {
        if (!isAway(error) || performance.now() > deadline) throw error;
      }
      await sleep(movingPollMs, signal);
    }
  }

  private requireEpoch(): Epoch {
    if (this.shared.epoch === undefined) {
      throw new KlusterError('not_leader', 'the metadata were not changed: this manager is not the leader');
    }
    return this.shared.epoch;
  }

  private async transaction<T>(
    options: { readonly begin: readonly string[]; readonly signal: AbortSignal },
    run: (sql: Sql) => Promise<T>,
  ): Promise<T> {
    return translated(async () => {
      const { link, session } = await this.begun(options.begin, options.signal);
      let result: T;
      try {
        result = await run(transactionSql(session));
      } catch (error) {
        await this.rollBack(link);
        throw error;
      }
      await this.commit(link);
      return result;
    });
  }

  private async begun(
    statements: readonly string[],
    signal: AbortSignal,
  ): Promise<{ readonly link: MysqlLink; readonly session: SqlSession }> {
    for (;;) {
      const { link, reused } = await this.pool.acquire(signal);
      const session = new MysqlSession(this.address, signal, link);
      try {
        for (const statement of statements) await session.query(statement);
        return { link, session };
      } catch (error) {
        this.pool.discard(link);
        // The server had closed an idle connection. Nothing was executed yet, so another connection is used.
        if (!(reused && error instanceof EngineSqlError && error.connectionLost)) throw error;
      }
    }
  }

  private async commit(link: MysqlLink): Promise<void> {
    try {
      // Without the caller's signal: an aborted COMMIT would have an unknown outcome.
      await new MysqlSession(this.address, never(), link).query(this.ending);
    } catch (error) {
      this.pool.discard(link);
      if (!(error instanceof EngineSqlError) || !error.connectionLost) throw error;
      throw new MetadataError(
        `metadata database: the outcome of ${this.ending} is unknown: ${error.message}`,
        {
          connectionLost: true,
        },
      );
    }
    this.pool.release(link);
  }

  private async rollBack(link: MysqlLink): Promise<void> {
    try {
      // Without the caller's signal, which may have ended the transaction.
      if (link.isOpen()) await new MysqlSession(this.address, never(), link).query('ROLLBACK');
    } catch (error) {
      this.pool.discard(link);
      // Closing the connection also rolls back, and the original error is more useful.
      if (error instanceof EngineSqlError) return;
      throw error;
    }
    this.pool.release(link);
  }
}
