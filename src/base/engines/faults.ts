/**
 * The one list of transient (passing) and permanent (lasting) errors. What is on neither is unknown: a step of a job does
 * not repeat it, because it can be undone; a copy that has run for hours does.
 */
import { isDeadlineError } from '../core/abort.ts';
import type { ErrorName } from '../core/errors/catalogue.ts';
import { KlusterError } from '../core/errors/kluster-error.ts';
import { EngineSqlError } from './sql-error.ts';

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
 * ER_OPTION_PREVENTS_STATEMENT, ER_READ_ONLY_MODE, ER_RUN_HOOK_ERROR and ER_TRANSACTION_ROLLBACK_DURING_COMMIT: the server is
 * not the primary any more, or not yet again after its restart.
 */
const demotedErrors: ReadonlySet<number | undefined> = new Set([1290, 1836, 3100, 3101]);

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
  'binary_log_unreadable',
  'log_replay_failed',
  'move_interrupted',
  'moved_rows_differ',
  'moving_table_defined',
  'restore_time_unreachable',
] as const);

export const hasLastingKind = (error: unknown): boolean =>
  error instanceof KlusterError && lastingKinds.has(error.kind);

/** Classes of SQLSTATE: missing features, data, constraints, names, rights, limits, and errors of functions. */
const lastingSqlStates = /^(?:0A|2[1237BF]|3[89DF]|4[24]|54|P0)/;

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
    (cause) => (cause instanceof EngineSqlError && isLastingSql(cause)) || hasLastingKind(cause),
  );
}

/** They are mistakes in a request. During a copy they mean a failover, or a password that the operator can correct. */
const interruptingKinds: ReadonlySet<ErrorName> = new Set([
  'import_source_refused',
  'import_source_unreachable',
  'shard_not_found',
] as const);

/** Whether a copy of rows, or a follower of changes, should try to go on. */
export function isResumable(error: unknown): boolean {
  if (error instanceof EngineSqlError) return !isLastingFault(error) && !deniedErrors.has(error.errno);
  // Its own kind decides: an error that ends a copy can have a transient cause.
  if (error instanceof KlusterError) return interruptingKinds.has(error.kind) || passingKinds.has(error.kind);
  return error instanceof SourceChanged || isDeadlineError(error);
}

/** Whether a server or its log has refused a copy. Causes do not count: the caller that has wrapped one handles it. */
export const isRefusal = (error: unknown): boolean =>
  error instanceof EngineSqlError ? !isResumable(error) : hasLastingKind(error);

/** Whether the server is unreachable or read-only. This is known within seconds, unlike a missed deadline. */
export function isAbsence(error: unknown): boolean {
  return causesOf(error).some(
    (cause) =>
      (cause instanceof EngineSqlError && isServerAway(cause)) ||
      (cause instanceof KlusterError && absenceKinds.has(cause.kind)),
  );
}

/** Whether an agent has refused or closed the connection, as it does while it restarts. One that hangs does not count. */
export function isAgentDown(error: unknown): boolean {
  const causes = causesOf(error);
  const has = (kind: ErrorName): boolean =>
    causes.some((cause) => cause instanceof KlusterError && cause.kind === kind);
  return has('agent_unreachable') && !has('step_deadline') && !causes.some(isDeadlineError);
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

/** The source has a new partition or another primary. The copy continues after it is opened again. */
export class SourceChanged extends Error {}

/** Errors of MySQL that say nothing about the change that has failed. Some need an operator, but no other change would succeed. */
export const serverTroubles: ReadonlySet<number | undefined> = new Set([
  // Disks, files and memory.
  3,
  1004,
  1016,
  1021,
  1026,
  1030,
  1037,
  1038,
  1041,
  1114,
  1135,
  1197,
  1206,
  1598,
  1878,
  // Statements that were ended.
  1317,
  1613,
  1614,
  3024,
  // A group takes no rows of a table without a primary key, and a new copy would not change this.
  3098,
  // Commits that a group has refused.
  1180,
  1181,
  3796,
  ...passingMysqlErrors,
  ...demotedErrors,
]);

/** ER_CON_COUNT_ERROR, ER_SERVER_SHUTDOWN, ER_OPTION_PREVENTS_STATEMENT (read-only), ER_READ_ONLY_MODE: the statement has not begun. */
export const passingRefusals: ReadonlySet<number | undefined> = new Set([1040, 1053, 1290, 1836]);

/** Conflicts with other transactions: serialization_failure, deadlock_detected, lock_not_available. */
export const contentions: ReadonlySet<string | undefined> = new Set(['40001', '40P01', '55P03']);
