/**
 * A step of a branch (XA) of a transaction over several shards. Each step is a separate transaction in the
 * log.
 */
export interface BranchStep {
  readonly step: 'prepare' | 'commit' | 'rollback';
  /** Name as in `XA RECOVER`. */
  readonly name: string;
}

/** Sizes: session 4, duration 4, length of the database name 1, error 2, length of the variables 2. */
const statementAt = 13;
const databaseLengthAt = 8;
const variablesLengthAt = 11;

/**
 * The text of a statement from the body of its event.
 * @throws RangeError when the event ends too early
 */
function statementText(body: Buffer): string {
  const text =
    statementAt + body.readUInt16LE(variablesLengthAt) + body.readUInt8(databaseLengthAt) + '\0'.length;
  return body.toString('utf8', text);
}

/** A statement that the binary log contains as text. */
export interface LoggedStatement {
  readonly text: string;
  /** Its default database; empty if it had none. */
  readonly database: string;
}

/**
 * The statement with its default database, from the body of its event.
 * @throws RangeError when the event ends too early
 */
export function loggedStatement(body: Buffer): LoggedStatement {
  const name = statementAt + body.readUInt16LE(variablesLengthAt);
  const database = body.toString('utf8', name, name + body.readUInt8(databaseLengthAt));
  return { text: statementText(body), database };
}
