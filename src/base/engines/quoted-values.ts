import { hidden } from '../core/user-values.ts';

/** MySQL's errors that quote a value or a statement, apart from those of class 22: duplicates, syntax, wrong values. */
const quotingNumbers: ReadonlySet<number | undefined> = new Set([
  1062, 1064, 1300, 1366, 1411, 1525, 1526, 1569, 1586, 1761, 1762, 3854,
]);

/** Data exceptions and syntax errors. */
const quotingStates = /^(?:22|42601)/;

/** In characters. */
const longestValue = 2000;

export interface SplitMessage {
  readonly message: string;
  readonly userValues: readonly string[];
}

/** Hides all but the first words, which say what is wrong. Servers put a quote or another sign before each value. */
function hideAfterWords(said: string): SplitMessage {
  const [words = ''] = /^[a-z][a-z ]*(?:: )?/i.exec(said) ?? [];
  return hideFrom(said, words.length);
}

export const hideFrom = (said: string, start: number): SplitMessage =>
  start >= said.length
    ? { message: said, userValues: [] }
    : { message: said.slice(0, start) + hidden, userValues: [said.slice(start, start + longestValue)] };

interface ServerFault {
  readonly sqlState: string | undefined;
  readonly errno?: number | undefined;
  /** The function of PostgreSQL that has reported it. */
  readonly routine?: string | undefined;
}

/** The message of a server, without the values that an error of its kind quotes. */
export function withoutQuotedValues(
  said: string,
  { sqlState = '', errno, routine }: ServerFault,
): SplitMessage {
  // A function of the application can raise any text. Class 25 is that of the gate which an import puts on its source.
  if (sqlState.startsWith('P0') || (routine === 'exec_stmt_raise' && !sqlState.startsWith('25')))
    return hideFrom(said, 0);
  // Kluster has sent this setting itself, and knows whether it is secret.
  const isSetting = sqlState === '22023' && said.includes('parameter "');
  return (!isSetting && quotingStates.test(sqlState)) || quotingNumbers.has(errno)
    ? hideAfterWords(said)
    : { message: said, userValues: [] };
}

/** The same for the error of a replica. MySQL has joined its place, its message and the statement to one text. */
export function withoutAppliedValues(said: string): SplitMessage {
  const start = said.search(
    /(?<=Duplicate entry |value:? |record |string:? |near )'|(?<=Query: )(?!'ROLLBACK')/,
  );
  return hideFrom(said, start < 0 ? said.length : start);
}
