import { errorCatalogue, type ErrorName } from './catalogue.ts';

/** A field of a request that violates a rule. */
export interface Violation {
  /** Path of the field, e.g. `paras.shards` or `paras.storage_iplists[1]`. */
  readonly field: string;
  /** The invalid value as sent, shortened; undefined if the field is missing. */
  readonly value: string | undefined;
  /** The rule, which says what would be valid. */
  readonly rule: string;
  /** Error code of this rule in the API (70000 + n). */
  readonly code: number;
}

/** An error that PostgreSQL has found in a statement. */
export interface SqlFaultJson {
  readonly sqlstate: string;
  readonly message: string;
  readonly detail: string | null;
  readonly hint: string | null;
  /** The character of the statement at which it was found; the first one is 1. */
  readonly position: number | null;
}

interface KlusterErrorOptions {
  readonly cause?: unknown;
  readonly violations?: readonly Violation[];
  /** Replaces the code of the catalogue entry, because the API has separate numbers for many rules. */
  readonly code?: number;
  readonly sql?: SqlFaultJson | undefined;
  /** Default: those of the cause. */
  readonly userValues?: readonly string[] | undefined;
}

/** The only type of error that users see: an entry of the catalogue with a message. */
export class KlusterError extends Error {
  override readonly name = 'KlusterError';
  readonly kind: ErrorName;
  readonly code: number;
  readonly violations: readonly Violation[];
  /** What PostgreSQL has said, with the kind `statement_failed`. */
  declare readonly sql?: SqlFaultJson;
  /** Private, so that no logger finds them. */
  readonly #userValues: readonly string[];

  constructor(kind: ErrorName, message: string, options: KlusterErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.kind = kind;
    this.code = options.code ?? errorCatalogue[kind].code;
    this.violations = options.violations ?? [];
    if (options.sql !== undefined) this.sql = options.sql;
    this.#userValues = options.userValues ?? userValuesOf(options.cause);
  }

  /** What the message hides (`user-values.ts`). */
  get userValues(): readonly string[] {
    return this.#userValues;
  }

  get status(): number {
    return errorCatalogue[this.kind].status;
  }

  get hint(): string {
    return errorCatalogue[this.kind].hint;
  }
}

export function userValuesOf(thrown: unknown): readonly string[] {
  if (thrown instanceof KlusterError) return thrown.userValues;
  return thrown instanceof Error ? userValuesOf(thrown.cause) : [];
}

export const isErrorName = (kind: unknown): kind is ErrorName =>
  typeof kind === 'string' && Object.hasOwn(errorCatalogue, kind);

/** An error as an agent reports it, or as the catalog stores it. */
export interface ReportedError {
  readonly kind: string;
  readonly message: string;
  readonly user_values?: readonly string[] | undefined;
}

/** A later version may report a kind that this one does not know. */
export const fromReport = ({ kind, message, user_values: userValues }: ReportedError): KlusterError =>
  new KlusterError(isErrorName(kind) ? kind : 'agent_refused', message, { userValues });

function describeViolation(violation: Violation): string {
  const got = violation.value === undefined ? 'is missing' : `is ${violation.value}`;
  return `${violation.field} ${got}: ${violation.rule}`;
}

/** Combines all violations of a request in one error, with the code of the first one. */
export function violationsError(violations: readonly [Violation, ...Violation[]]): KlusterError {
  return new KlusterError('invalid_parameters', violations.map(describeViolation).join('; '), {
    violations,
    code: violations[0].code,
  });
}

/** @throws KlusterError invalid_parameters, unless the list is empty */
export function throwIfAny([first, ...others]: readonly Violation[]): void {
  if (first !== undefined) throw violationsError([first, ...others]);
}

/** The text of an error with its causes. A cause that the message already contains is not repeated. */
export function errorText(thrown: unknown): string {
  if (!(thrown instanceof Error)) return String(thrown);
  // This message of JSON.parse quotes the text, which may have a secret.
  if (thrown instanceof SyntaxError && /"(?:\.{3})? is not valid JSON$/.test(thrown.message))
    return 'not valid JSON';
  const text = thrown.message === '' ? thrown.name : thrown.message;
  if (thrown.cause === undefined) return text;
  const cause = errorText(thrown.cause);
  return text.includes(cause) ? text : `${text} (${cause})`;
}

/** Converts an error to a KlusterError; unknown errors become `internal`. */
export function toKlusterError(thrown: unknown): KlusterError {
  return thrown instanceof KlusterError
    ? thrown
    : new KlusterError('internal', errorText(thrown), { cause: thrown });
}
