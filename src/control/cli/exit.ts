import { CommanderError } from 'commander';
import type { ErrorName } from '../../base/core/errors/catalogue.ts';
import { KlusterError, toKlusterError } from '../../base/core/errors/kluster-error.ts';

/** Exit codes of `kluster`, on which scripts rely (`kluster --help`). */
export const exitCodes = {
  done: 0,
  /** The job has failed, or the manager has refused the request. */
  failed: 1,
  /** An invalid command line or parameter; nothing was changed. */
  usage: 2,
  /** No manager answers. */
  unreachable: 3,
  /** Credentials are missing or wrong. */
  unauthorized: 4,
  /** The job, cluster, machine, node, statement or session does not exist. */
  notFound: 5,
  /** Interrupted by a signal: 128 + SIGINT. A watched job continues. */
  interrupted: 130,
} as const;

export const exitCodeHelp = `
Exit codes:
  0    success
  1    the job failed, or the manager refused the request
  2    the command line or a parameter is wrong; nothing was changed
  3    no manager answers
  4    credentials are missing or wrong
  5    there is no such job, cluster, machine, node, statement or session
  130  interrupted; a watched job continues`;

const codesByKind: Partial<Record<ErrorName, number>> = {
  usage: exitCodes.usage,
  invalid_parameters: exitCodes.usage,
  bad_request: exitCodes.usage,
  unknown_job_type: exitCodes.usage,
  not_built: exitCodes.usage,
  configuration: exitCodes.usage,
  manager_unreachable: exitCodes.unreachable,
  no_installation: exitCodes.unreachable,
  unauthorized: exitCodes.unauthorized,
  forbidden: exitCodes.unauthorized,
  token_not_found: exitCodes.notFound,
  job_not_found: exitCodes.notFound,
  cluster_not_found: exitCodes.notFound,
  machine_not_found: exitCodes.notFound,
  instance_address_unknown: exitCodes.notFound,
  statement_not_found: exitCodes.notFound,
  session_not_found: exitCodes.notFound,
  interrupted: exitCodes.interrupted,
};

/** Thrown by a command that has printed everything, to set the exit code. */
export class CommandExit extends Error {
  override readonly name = 'CommandExit';
  readonly exitCode: number;

  constructor(exitCode: number) {
    super(`exit ${String(exitCode)}`);
    this.exitCode = exitCode;
  }
}

export function exitCodeOf(thrown: unknown): number {
  if (thrown instanceof CommandExit) return thrown.exitCode;
  if (thrown instanceof CommanderError) return thrown.exitCode === 0 ? exitCodes.done : exitCodes.usage;
  return codesByKind[toKlusterError(thrown).kind] ?? exitCodes.failed;
}

/** An error in the command line. */
export function usageError(message: string): KlusterError {
  return new KlusterError('usage', message);
}
