import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { passingRefusals } from '../../../base/engines/faults.ts';
import type { EngineSqlError } from '../../../base/engines/sql-error.ts';

/** The metadata database refused a statement or cannot be reached. The message never contains parameters. */
export class MetadataError extends KlusterError {
  /** MySQL's error number, e.g. 1062 for a duplicate key; undefined if no server answered. */
  readonly errno: number | undefined;
  /** The connection failed or broke, so a retry may help. */
  readonly connectionLost: boolean;

  constructor(
    message: string,
    fault: { readonly errno?: number | undefined; readonly connectionLost: boolean },
  ) {
    super('metadata', message);
    this.errno = fault.errno;
    this.connectionLost = fault.connectionLost;
  }
}

export function metadataError(error: EngineSqlError): MetadataError {
  return new MetadataError(`metadata database: ${error.message}`, error);
}

/** ER_DUP_ENTRY: a unique key already has the value. */
export function isDuplicate(error: unknown): error is MetadataError {
  return error instanceof MetadataError && error.errno === 1062;
}

/** ER_LOCK_WAIT_TIMEOUT or ER_LOCK_DEADLOCK: the transaction can be repeated. */
export function isLockConflict(error: unknown): error is MetadataError {
  return error instanceof MetadataError && (error.errno === 1205 || error.errno === 1213);
}

/** No server accepts the statement now, but another one may become the primary soon. */
export function isAway(error: unknown): error is MetadataError {
  return error instanceof MetadataError && (error.connectionLost || passingRefusals.has(error.errno));
}
