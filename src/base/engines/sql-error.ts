import { KlusterError } from '../core/errors/kluster-error.ts';
import { withoutQuotedValues } from './quoted-values.ts';

interface SqlFault {
  readonly code: string | undefined;
  readonly errno: number | undefined;
  readonly sqlState: string | undefined;
  readonly lost: boolean;
  readonly userValues?: readonly string[];
}

/**
 * A statement was refused, or the server could not be reached. The message names the server and the cause,
 * but no parameters of the statement.
 */
export class EngineSqlError extends KlusterError {
  /**
   * Symbolic name of the error: ER_… of MySQL, SQLSTATE of PostgreSQL, or a system error such as
   * ECONNREFUSED.
   */
  readonly symbol: string | undefined;
  /** MySQL's error number. */
  readonly errno: number | undefined;
  readonly sqlState: string | undefined;
  /** The connection failed or broke. It is unknown whether the statement took effect; a retry may help. */
  readonly connectionLost: boolean;

  constructor(message: string, fault: SqlFault, cause?: unknown) {
    super('engine_sql', message, { cause, userValues: fault.userValues });
    this.symbol = fault.code;
    this.errno = fault.errno;
    this.sqlState = fault.sqlState;
    this.connectionLost = fault.lost;
  }
}

function property(value: unknown, name: string): unknown {
  return typeof value === 'object' && value !== null ? (Reflect.get(value, name) as unknown) : undefined;
}

function textProperty(value: unknown, name: string): string | undefined {
  const content = property(value, name);
  return typeof content === 'string' && content !== '' ? content : undefined;
}

/** Node.js gives an AggregateError with an empty message if all addresses of a name refuse the connection. */
function messageOf(thrown: unknown): string {
  if (!(thrown instanceof Error)) return String(thrown);
  return thrown.message === '' ? (textProperty(thrown, 'code') ?? thrown.name) : thrown.message;
}

/**
 * MySQL sends these errors with the general SQLSTATE before it closes a killed or idle session
 * (ER_SESSION_WAS_KILLED, ER_CLIENT_INTERACTION_TIMEOUT).
 */
const sessionEnded: ReadonlySet<unknown> = new Set([3169, 4031]);

/** PostgreSQL's driver has the SQLSTATE in `code`, where system errors have names such as EPIPE. */
const sqlStateLike = /^(?=.*\d)[0-9A-Z]{5}$/;

/**
 * The original error is not kept as the cause, because drivers add the statement and its parameters to it. An
 * error from the server always has an SQLSTATE; class 08, 57P0x and the timeouts of transactions (25P03, 25P04) mean that
 * the session has ended. `logged`: related lines from the server's log.
 */
export function sqlError(
  server: string,
  doing: string,
  thrown: unknown,
  logged: readonly string[] = [],
): EngineSqlError {
  const code = textProperty(thrown, 'code');
  const number = property(thrown, 'errno');
  const sqlState = textProperty(thrown, 'sqlState') ?? (sqlStateLike.test(code ?? '') ? code : undefined);
  const log = logged.length === 0 ? '' : ` Its log: ${logged.join(' | ')}`;
  const errno = typeof number === 'number' && number > 0 ? number : undefined;
  const routine = textProperty(thrown, 'routine');
  const { message, userValues } = withoutQuotedValues(messageOf(thrown), { sqlState, errno, routine });
  return new EngineSqlError(`${server}: ${doing}: ${message}${log}`, {
    userValues,
    code,
    errno,
    sqlState,
    lost: sqlState === undefined || /^(08|57P0|25P0[34])/.test(sqlState) || sessionEnded.has(number),
  });
}

export function deadlineError(server: string, doing: string, milliseconds: number): EngineSqlError {
  return new EngineSqlError(`${server}: ${doing}: no answer within ${String(milliseconds)} ms`, {
    code: 'ETIMEDOUT',
    errno: undefined,
    sqlState: undefined,
    lost: true,
  });
}
