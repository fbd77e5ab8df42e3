import { DatabaseError, type Client } from 'pg';

/** The result of a statement for a client. Values are in PostgreSQL's text format. */
export interface Outcome {
  readonly command: string;
  readonly rowCount: number | null;
  readonly rows: readonly (readonly (string | null)[])[];
  /** SQLSTATE of a failed statement; the other fields do not matter then. */
  readonly error?: string;
  readonly message?: string;
  /**
   * The details of a refused row that applications read: the message and the names of the violated
   * constraint.
   */
  readonly violation?: readonly (string | undefined)[];
}

const asText = { getTypeParser: () => (value: unknown) => value };

const sqlState = (error: unknown): string =>
  error instanceof Error && 'code' in error && typeof error.code === 'string' ? error.code : 'no SQLSTATE';

const integrityClass = '23';
const uniqueViolation = '23505';
const tooLargeNumber = '22003';

function violationOf(error: unknown): readonly (string | undefined)[] | undefined {
  if (!(error instanceof DatabaseError)) return undefined;
  const { code, message, detail, schema, table, column, constraint } = error;
  if (code?.startsWith(integrityClass) !== true && code !== tooLargeNumber) return undefined;
  return [message, code === uniqueViolation ? detail : '', schema, table, column, constraint];
}

/** A generated statement, and whether the order of its rows is defined. */
export interface Statement {
  readonly text: string;
  readonly values?: readonly (string | number | null)[];
  readonly ordered?: boolean;
}

export async function outcomeOf(session: Client, statement: Statement): Promise<Outcome> {
  try {
    const { text, values } = statement;
    const answer = await session.query({
      text,
      ...(values === undefined ? {} : { values: [...values] }),
      rowMode: 'array',
      types: asText,
    });
    // A text with several statements has one result for each. The last one counts.
    const result = [answer].flat().at(-1) ?? answer;
    const rows = result.rows as (string | null)[][];
    return {
      command: result.command,
      rowCount: result.rowCount,
      rows: statement.ordered === true ? rows : rows.toSorted(byText),
    };
  } catch (error) {
    return {
      command: 'failed',
      rowCount: null,
      rows: [],
      error: sqlState(error),
      message: error instanceof Error ? error.message : String(error),
      violation: violationOf(error) ?? [],
    };
  }
}

function byText(left: readonly (string | null)[], right: readonly (string | null)[]): number {
  const [a, b] = [JSON.stringify(left), JSON.stringify(right)];
  return a < b ? -1 : Number(a > b);
}

/**
 * The difference between two results; undefined if they are equal. Errors are equal if SQLSTATE and violation
 * are.
 */
export function difference(statement: Statement, compute: Outcome, plain: Outcome): string | undefined {
  const comparable = ({ command, rowCount, rows, error, violation }: Outcome): string =>
    JSON.stringify([command, rowCount, rows, error, violation]);
  if (comparable(compute) === comparable(plain)) return undefined;
  const shown = (outcome: Outcome, other: Outcome): string => {
    if (outcome.error !== undefined)
      return `${outcome.error} ${outcome.message ?? ''} ${JSON.stringify(outcome.violation)}`;
    // Of long results, the rows that the other server has too would hide the difference.
    const theirs = new Set(other.rows.map((row) => JSON.stringify(row)));
    const own = outcome.rows.filter((row) => !theirs.has(JSON.stringify(row)));
    const [label, rows] =
      outcome.rows.length > 10 && statement.ordered !== true ? ['only here: ', own] : ['', outcome.rows];
    return `${outcome.command} ${String(outcome.rowCount)} ${label}${JSON.stringify(rows).slice(0, 600)}`;
  };
  const values = statement.values === undefined ? '' : ` -- ${JSON.stringify(statement.values)}`;
  return `${statement.text}${values}\n  compute node: ${shown(compute, plain)}\n  PostgreSQL:   ${shown(plain, compute)}`;
}
