import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { StatementRequestJson, StatementResultJson } from '../../../base/core/api/sql-json.ts';
import { hidden } from '../../../base/core/user-values.ts';
import { bounded } from '../../../base/engines/bounded.ts';
import { closePostgres, openPostgres, type PostgresLink } from '../../../base/engines/postgres/connection.ts';
import { deadlineError, sqlError } from '../../../base/engines/sql-error.ts';
import type { SqlAddress } from '../../../base/engines/sql.ts';
import { readStatement } from './read-statement.ts';

const defaultRows = 1000;
const statementSeconds = 30;
/** In ms; more than the server's own limit, whose message is better. */
const answerMs = (statementSeconds + 5) * 1000;
const mostNotices = 100;

/**
 * The server itself ends what this process leaves behind: a statement whose client is gone, and a transaction that nobody
 * continues.
 */
const settings = (idleSeconds: number): string => `
  SET statement_timeout = '${String(statementSeconds)}s';
  SET client_connection_check_interval = '1s';
  SET idle_in_transaction_session_timeout = '${String(idleSeconds + 10)}s'`;

/** One transaction of a person on a compute node. */
export class ConsoleSession {
  readonly #link: PostgresLink;
  readonly #server: string;
  #notices: string[] = [];

  private constructor(link: PostgresLink, { hostaddr, port }: SqlAddress) {
    this.#link = link;
    this.#server = `PostgreSQL ${hostaddr}:${String(port)}`;
    link.client.on('notice', ({ severity = '', message = '' }) => {
      if (this.#notices.length < mostNotices) this.#notices.push(`${severity}: ${message}`);
    });
  }

  static async open(
    address: SqlAddress,
    { isWriting, idleSeconds }: { readonly isWriting: boolean; readonly idleSeconds: number },
    signal: AbortSignal,
  ): Promise<ConsoleSession> {
    const session = new ConsoleSession(await openPostgres(address, signal), address);
    try {
      await session.#bounded(signal, () => session.#link.client.query(settings(idleSeconds)));
      await session.#bounded(signal, () =>
        session.#link.client.query(isWriting ? 'BEGIN' : 'BEGIN READ ONLY'),
      );
      return session;
    } catch (error) {
      session.close();
      throw error;
    }
  }

  /** False after a statement that ended the transaction itself. */
  get isInTransaction(): boolean {
    return this.#link.client.getTransactionStatus() !== 'I';
  }

  /** @throws KlusterError statement_failed */
  async run(
    { statement, limit = defaultRows }: Pick<StatementRequestJson, 'statement' | 'limit'>,
    signal: AbortSignal,
  ): Promise<Omit<StatementResultJson, 'transaction'>> {
    this.#notices = [];
    const start = performance.now();
    const found = await this.#bounded(signal, () => readStatement(this.#link.client, statement, limit));
    return { ...found, notices: this.#notices, milliseconds: Math.round(performance.now() - start) };
  }

  /** Ends the transaction and the session. */
  async end(how: 'commit' | 'rollback', signal: AbortSignal): Promise<void> {
    try {
      const { command } = await this.#bounded(signal, () =>
        this.#link.client.query(how === 'commit' ? 'COMMIT' : 'ROLLBACK'),
      );
      // PostgreSQL answers COMMIT with ROLLBACK after an error.
      if (how === 'commit' && command !== 'COMMIT')
        throw new KlusterError(
          'statement_failed',
          'nothing was committed, because an earlier statement of the transaction had failed',
        );
    } finally {
      this.close();
    }
  }

  /** Rolls back what is open. */
  close(): void {
    closePostgres(this.#link);
  }

  #bounded<T>(signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    const limits = {
      signal,
      milliseconds: answerMs,
      interrupt: this.#link.cut,
      deadlineError: () => deadlineError(this.#server, 'statement', answerMs),
    };
    return bounded(limits, () =>
      work().catch((error: unknown) => {
        throw statementError(error) ?? sqlError(this.#server, 'statement', error);
      }),
    );
  }
}

/** An error that the server has found in the statement; undefined for others. */
function statementError(thrown: unknown): KlusterError | undefined {
  if (!(thrown instanceof Error) || !('severity' in thrown) || !('code' in thrown)) return undefined;
  const field = (name: 'detail' | 'hint' | 'position'): string | null => {
    const value: unknown = Reflect.get(thrown, name);
    return typeof value === 'string' && value !== '' ? value : null;
  };
  const [detail, hint, at] = [field('detail'), field('hint'), field('position')];
  const more = (label: string, value: string | null): string => (value === null ? '' : ` ${label}: ${value}`);
  const [sqlstate, { message }] = [String(thrown.code), thrown];
  return new KlusterError('statement_failed', `${sqlstate}: ${hidden}`, {
    userValues: [`${message}.${more('Detail', detail)}${more('Hint', hint)}${more('At character', at)}`],
    sql: { sqlstate, message, detail, hint, position: at === null ? null : Number(at) },
  });
}
