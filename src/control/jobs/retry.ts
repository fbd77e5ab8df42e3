import { isDeadlineError } from '../../base/core/abort.ts';
import type { ErrorName } from '../../base/core/errors/catalogue.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { doubledDelayMs } from '../../base/core/timing.ts';
import { EngineSqlError } from '../../base/engines/sql-error.ts';
import type { RetryPolicy } from './plan.ts';

/** Default for steps: three attempts, for temporary faults only (`isPassingFault`). */
export const defaultRetry: RetryPolicy = { attempts: 3, firstDelayMs: 300, maximumDelayMs: 5_000 };

/**
 * For steps after the point of no return, where giving up would leave incomplete work. Any error is retried,
 * except the one with which an update gives up.
 * The delays add up to seven to nine minutes: long enough for the restart of a machine or a failover, and
 * short enough for a useful error.
 */
export const forwardOnlyRetry: RetryPolicy = {
  attempts: 30,
  firstDelayMs: 500,
  maximumDelayMs: 30_000,
  isPassing: (error) => !(error instanceof KlusterError && error.kind === 'update_stopped'),
};

/**
 * For the undo of a step with this policy. It waits longer for unreachable servers than the forward run,
 * where a failure only undoes the job. The delays add up to one or two minutes: enough for the restart of an
 * agent or an engine.
 */
export function undoRetry(own: RetryPolicy): RetryPolicy {
  const isPassing = (error: unknown, attempts: number) =>
    own.isPassing?.(error, attempts) ?? isPassingFault(error);
  return {
    attempts: 20,
    firstDelayMs: 300,
    maximumDelayMs: 10_000,
    isPassing: (error, attempts) =>
      isAbsence(error) || (attempts < own.attempts && isPassing(error, attempts)),
  };
}

/**
 * For the start of the manager, when the metadata server may still be busy after a restart of the machine.
 */
export const startRetry: RetryPolicy = { attempts: 8, firstDelayMs: 300, maximumDelayMs: 5_000 };

const passingKinds: ReadonlySet<ErrorName> = new Set([
  'agent_unreachable',
  'agent_no_answer',
  'metadata',
  'managers_unavailable',
  'pair_unreachable',
  'step_deadline',
] as const);

const absenceKinds: ReadonlySet<ErrorName> = new Set([
  'agent_unreachable',
  'metadata',
  'managers_unavailable',
  'pair_unreachable',
] as const);

/**
 * ER_CON_COUNT_ERROR, ER_SERVER_SHUTDOWN, ER_LOCK_WAIT_TIMEOUT, ER_LOCK_DEADLOCK, and ER_UNABLE_TO_SET_OPTION of a
 * member that is just joining or leaving its group.
 */
const passingMysqlErrors: ReadonlySet<number> = new Set([1040, 1053, 1205, 1213, 3724]);
/** PostgreSQL: serialization_failure, deadlock_detected, too_many_connections. */
const passingSqlStates: ReadonlySet<string> = new Set(['40001', '40P01', '53300']);

/**
 * ER_OPTION_PREVENTS_STATEMENT, ER_RUN_HOOK_ERROR and ER_TRANSACTION_ROLLBACK_DURING_COMMIT: the server is not the
 * primary any more, or not yet again after its restart.
 */
const demotedErrors: ReadonlySet<number | undefined> = new Set([1290, 3100, 3101]);

/** A group refuses a transaction above its limit with ER_RUN_HOOK_ERROR too. The message then quotes the server's log. */
const isTooLarge = ({ errno, message }: EngineSqlError): boolean =>
  errno === 3100 && message.includes('group_replication_transaction_size_limit');

/** Whether the statement needs another server, or the same one later. */
const isServerAway = (error: EngineSqlError): boolean =>
  error.connectionLost || (demotedErrors.has(error.errno) && !isTooLarge(error));

function isPassingSql(error: EngineSqlError): boolean {
  return (
    isServerAway(error) ||
    (error.errno !== undefined && passingMysqlErrors.has(error.errno)) ||
    (error.sqlState !== undefined && passingSqlStates.has(error.sqlState))
  );
}

/** An error normally has only a few nested causes; the limit protects against cycles. */
const maximumCauses = 10;

/**
 * Whether the same call may succeed later. Such faults are: an agent or the metadata database does not
 * answer, a step or a call reached its deadline, a database server lost the connection, is not the primary, has too many
 * connections, or rolled back a transaction because of a conflict. Errors that wrap such a fault count too.
 */
export function isPassingFault(error: unknown): boolean {
  return causesOf(error).some(
    (cause) =>
      isDeadlineError(cause) ||
      (cause instanceof EngineSqlError && isPassingSql(cause)) ||
      (cause instanceof KlusterError && passingKinds.has(cause.kind)),
  );
}

/** Errors about the request or the stored data. No server that comes back changes them. */
const lastingKinds: ReadonlySet<ErrorName> = new Set([
  'backup_damaged',
  'backup_key_wrong',
  'backup_too_new',
  'log_replay_failed',
  'restore_time_unreachable',
] as const);
/** Classes of SQLSTATE: not supported, bad data, a violated constraint, a wrong statement, a limit of the program. */
const lastingSqlStates = /^(0A|22|23|42|54)/;
/**
 * MySQL sends these with the general SQLSTATE: ER_ERROR_ON_RENAME, the four errors about a mix of collations or
 * character sets, and ER_SCHEMA_DIR_MISSING.
 */
const lastingMysqlErrors: ReadonlySet<number | undefined> = new Set([1025, 1267, 1270, 1271, 3995, 3679]);
/** ER_DBACCESS_DENIED_ERROR and others have class 42 too, but privileges may still be on their way to a replica. */
const deniedErrors: ReadonlySet<number | undefined> = new Set([1044, 1142, 1227]);

const isLastingSql = (error: EngineSqlError): boolean =>
  isTooLarge(error) ||
  lastingMysqlErrors.has(error.errno) ||
  (lastingSqlStates.test(error.sqlState ?? '') && !deniedErrors.has(error.errno));

/** Whether waiting cannot help if this error comes again and again. */
export function isLastingFault(error: unknown): boolean {
  if (isPassingFault(error)) return false;
  return causesOf(error).some(
    (cause) =>
      (cause instanceof EngineSqlError && isLastingSql(cause)) ||
      (cause instanceof KlusterError && lastingKinds.has(cause.kind)),
  );
}

/** Whether the server is unreachable or read-only. This is known within seconds, unlike a missed deadline. */
function isAbsence(error: unknown): boolean {
  return causesOf(error).some(
    (cause) =>
      (cause instanceof EngineSqlError && isServerAway(cause)) ||
      (cause instanceof KlusterError && absenceKinds.has(cause.kind)),
  );
}

function causesOf(error: unknown): readonly unknown[] {
  const causes: unknown[] = [];
  let cause = error;
  while (causes.length < maximumCauses && cause instanceof Error) {
    causes.push(cause);
    cause = cause.cause;
  }
  return causes;
}

/**
 * Delay in ms after failed attempt `attempt` (1, 2, …). It doubles up to the maximum; its upper half is
 * random.
 */
export function retryDelayMs(policy: RetryPolicy, attempt: number, random: () => number): number {
  return doubledDelayMs(policy, attempt) * (0.5 + random() / 2);
}
