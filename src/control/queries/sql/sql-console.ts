import { randomUUID } from 'node:crypto';
import { clusterScope } from '../../catalog/trust/credentials.ts';
import { errorText, KlusterError, toKlusterError } from '../../../base/core/errors/kluster-error.ts';
import { clusterId } from '../../../base/core/ids.ts';
import type {
  OpenTransactionJson,
  StatementRequestJson,
  StatementResultJson,
} from '../../../base/core/api/sql-json.ts';
import type { SqlAddress } from '../../../base/engines/sql.ts';
import type { Services } from '../../jobs/services.ts';
import { ConsoleSession } from './console-session.ts';

const idleSeconds = 60;
/** Each one keeps a session and locks. */
const mostTransactions = 20;

interface ConsoleStatement extends StatementRequestJson {
  readonly cluster: number;
  /** Only this caller can continue the transaction. */
  readonly caller: string;
}

interface OpenTransaction {
  readonly session: ConsoleSession;
  readonly cluster: number;
  readonly caller: string;
  timer: NodeJS.Timeout | null;
}

/**
 * Runs statements of people on a compute node, with the account of the cluster's applications. Statements that only read
 * leave nothing open. After all others, people decide whether the changes are kept.
 */
export class SqlConsole {
  readonly #services: Pick<Services, 'catalog'>;
  readonly #open = new Map<string, OpenTransaction>();

  constructor(services: Pick<Services, 'catalog'>) {
    this.#services = services;
  }

  /** @throws KlusterError statement_failed, transaction_over, engine_sql when no compute node answers */
  async run(statement: ConsoleStatement, signal: AbortSignal): Promise<StatementResultJson> {
    const { cluster, caller, transaction, write = false } = statement;
    if (transaction !== undefined) {
      const opened = this.#taken(transaction, { caller, cluster });
      return this.#runIn(transaction, opened, statement, signal);
    }
    if (write && this.#open.size >= mostTransactions)
      throw new KlusterError(
        'transaction_over',
        `${String(mostTransactions)} transactions are open already: end one of them first`,
      );
    const session = await this.#openSession(statement, signal);
    if (write) return this.#runIn(randomUUID(), { session, cluster, caller, timer: null }, statement, signal);
    try {
      return { ...(await session.run(statement, signal)), transaction: null };
    } finally {
      session.close();
    }
  }

  /** @throws KlusterError statement_failed, transaction_over */
  async end(transaction: string, how: 'commit' | 'rollback', caller: string): Promise<void> {
    const { session } = this.#taken(transaction, { caller });
    this.#open.delete(transaction);
    await session.end(how, new AbortController().signal);
  }

  /** Rolls everything back. */
  close(): void {
    for (const { session, timer } of this.#open.values()) {
      if (timer !== null) clearTimeout(timer);
      session.close();
    }
    this.#open.clear();
  }

  async #runIn(
    id: string,
    opened: OpenTransaction,
    statement: ConsoleStatement,
    signal: AbortSignal,
  ): Promise<StatementResultJson> {
    const { session } = opened;
    this.#open.set(id, opened);
    try {
      const result = await session.run(statement, signal);
      if (session.isInTransaction) return { ...result, transaction: this.#waiting(id, opened) };
      // The statement was COMMIT or ROLLBACK: further ones would be committed at once.
      this.#open.delete(id);
      session.close();
      return { ...result, transaction: null };
    } catch (error) {
      // PostgreSQL accepts nothing but the end of the transaction after an error.
      this.#open.delete(id);
      session.close();
      const { kind, sql } = toKlusterError(error);
      throw new KlusterError(kind, `${errorText(error)} The transaction was rolled back.`, {
        cause: error,
        sql,
      });
    }
  }

  /** Stops the timer until the statement has ended. */
  #taken(
    id: string,
    { caller, cluster }: { readonly caller: string; readonly cluster?: number },
  ): OpenTransaction {
    const opened = this.#open.get(id);
    if (opened?.caller !== caller || (cluster ?? opened.cluster) !== opened.cluster) throw over(id);
    if (opened.timer === null)
      throw new KlusterError('transaction_over', 'another statement of this transaction is still running');
    clearTimeout(opened.timer);
    opened.timer = null;
    return opened;
  }

  #waiting(id: string, opened: OpenTransaction): OpenTransactionJson {
    opened.timer = setTimeout(() => {
      this.#open.delete(id);
      opened.session.close();
    }, idleSeconds * 1000);
    return { id, ends_at: new Date(Date.now() + idleSeconds * 1000).toISOString() };
  }

  /** The catalog does not show that a node drains, or has just failed. */
  async #openSession(statement: ConsoleStatement, signal: AbortSignal): Promise<ConsoleSession> {
    const { cluster, write = false } = statement;
    let failure: unknown = new KlusterError(
      'engine_sql',
      `cluster ${String(cluster)} has no compute node that serves`,
    );
    for (const address of await this.#addresses(statement, signal)) {
      try {
        return await ConsoleSession.open(address, { isWriting: write, idleSeconds }, signal);
      } catch (error) {
        signal.throwIfAborted();
        failure = error;
      }
    }
    throw failure;
  }

  #addresses(
    { cluster, database = 'postgres' }: ConsoleStatement,
    signal: AbortSignal,
  ): Promise<readonly SqlAddress[]> {
    const { catalog } = this.#services;
    const id = clusterId(cluster);
    return catalog.database.read(async (sql) => {
      const comps = await catalog.computeNodes.list(sql, { clusterId: id });
      const account = await catalog.credentials.find(sql, clusterScope(id), 'application');
      if (account === undefined) return [];
      return comps
        .filter(({ status }) => status === 'active')
        .map(({ hostaddr, port }) => ({ hostaddr, port, database, ...account }));
    }, signal);
  }
}

const over = (id: string): KlusterError =>
  new KlusterError('transaction_over', `there is no open transaction ${id}: it has ended`);
