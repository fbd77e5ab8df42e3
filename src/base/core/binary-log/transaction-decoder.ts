import { loggedStatement, type BranchStep, type LoggedStatement } from './branch-steps.ts';
import { eventHeader, logEvents, rowEvents } from './log-events.ts';
import { Savepoints, type UndoneRange } from './savepoints.ts';

/** What an event of a transaction contains. `gap`: the server could not write a change to its log. */
export type Content =
  | { readonly kind: 'table' | 'rows' | 'gap' | 'control' }
  | { readonly kind: 'statement'; readonly statement: LoggedStatement };

const branchSteps: Readonly<Record<string, BranchStep['step']>> = {
  START: 'prepare',
  COMMIT: 'commit',
  ROLLBACK: 'rollback',
};

/** The server's own form of a name that was given as one text, as compute nodes do. 1 is its format id. */
const plainName = /^X'((?:[0-9a-f]{2})+)',X'',1$/;

/** Without checksum: the header, the flag for one phase, three numbers of four bytes, and the plain name. */
export const prepareEventBytes = ({ name }: BranchStep): number =>
  eventHeader.bytes + 1 + 3 * 4 + name.length;

/**
 * Decodes one transaction of a binary log, for restores, moves, imports and standbys: whether it is a step of a branch (XA),
 * which events change something, and which changes it has rolled back.
 */
export class TransactionDecoder {
  /** Null for an ordinary transaction, and after the commit of a branch in one phase. */
  branch: BranchStep | null = null;
  /** Other clients than compute nodes can give a branch a name of several parts. It is then spelled as in the log. */
  hasPlainName = false;
  /** The branch as the statements of the log name it. */
  xid = '';
  /** False for DDL, which has no BEGIN. */
  hasBegun = false;
  readonly #savepoints = new Savepoints();

  /** By the numbers that `read` has got. */
  get undone(): UndoneRange[] {
    return this.#savepoints.undone;
  }

  /**
   * @param body without header and checksum
   * @param changes how many changes the caller has taken from the events before it
   * @throws RangeError when the event ends too early
   */
  read(type: number, body: Buffer, changes: number): Content {
    if (rowEvents.has(type)) return { kind: 'rows' };
    if (type === logEvents.tableMap) return { kind: 'table' };
    if (type === logEvents.incident) return { kind: 'gap' };
    if (type === logEvents.statement) {
      const statement = loggedStatement(body);
      if (!this.#readControl(statement.text, changes)) return { kind: 'statement', statement };
    }
    // Its first byte marks a commit in one phase.
    if (type === logEvents.xaPrepare && body.readUInt8(0) !== 0) this.branch = null;
    return { kind: 'control' };
  }

  #readControl(text: string, changes: number): boolean {
    const [, verb = '', xid = ''] = /^XA (\w+) (.+)$/.exec(text) ?? [];
    if (verb === '' && text !== 'BEGIN' && text !== 'COMMIT') return this.#savepoints.read(text, changes);
    this.hasBegun = true;
    const step = branchSteps[verb];
    if (step === undefined) return true;
    this.xid = xid;
    const digits = plainName.exec(xid)?.[1];
    this.hasPlainName = digits !== undefined;
    this.branch = { step, name: digits === undefined ? xid : Buffer.from(digits, 'hex').toString('latin1') };
    return true;
  }
}
