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
 * The server's own form of these statements, whatever the client has sent. 1 is the format id of names that
 * are given as one text.
 */
const pattern = /^XA (START|COMMIT|ROLLBACK) X'((?:[0-9a-f]{2})+)',X'',1$/;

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

/**
 * The branch step in the first statement of a transaction, from the body of its event. XA START is followed
 * by a prepare or a one-phase commit at the end of the transaction. Null if there is none, or if the name has
 * another format than those of compute nodes.
 * @throws RangeError when the event ends too early
 */
export function branchStepOf(body: Buffer): BranchStep | null {
  const match = pattern.exec(statementText(body));
  const [, verb, digits] = match ?? [];
  if (verb === undefined || digits === undefined) return null;
  const name = Buffer.from(digits, 'hex').toString('latin1');
  switch (verb) {
    case 'COMMIT':
      return { step: 'commit', name };
    case 'ROLLBACK':
      return { step: 'rollback', name };
    default:
      return { step: 'prepare', name };
  }
}

/**
 * Distance from the end of the transaction, without checksum, to the byte that marks a one-phase commit. The
 * last event consists of this byte, three numbers of four bytes, and the name.
 */
export function onePhaseFlagAt({ name }: BranchStep): number {
  return 1 + 3 * 4 + name.length;
}
