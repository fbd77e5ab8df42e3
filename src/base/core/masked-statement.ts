import { isApplicationSetting } from './parameters/secrecy.ts';

/**
 * The string constants of PostgreSQL: quoted ones, also with escapes, and dollar-quoted ones. Identifiers and comments are
 * matched as well, so that quotes within them do not count.
 */
const quoted =
  /--[^\n]*|\/\*[\s\S]*?(?:\*\/|$)|"(?:[^"]|"")*(?:"|$)|\b[eE]'(?:\\[\s\S]|''|[^'\\])*(?:'|$)|'(?:''|[^'])*(?:'|$)|(?<![\w$])\$((?:[A-Za-z_\u0080-\uffff][\w\u0080-\uffff]*)?)\$[\s\S]*?(?:\$\1\$|$)/g;

const nestedComment = /\/\*(?:(?!\*\/)[\s\S])*\/\*/;

const tokens = new RegExp(String.raw`${quoted.source}|[\w$\u0080-\uffff]+|\S`, 'g');
const mask = "'…'";

/** The words that can follow the value of a SET in the definition of a function. */
const clauses =
  /^(?:set|reset|language|as|begin|return|security|immutable|stable|volatile|strict|parallel|cost)$/;

/** Follows the tokens of a statement, and finds the value of an application's own setting, which needs no quotes. */
function settingReader(): (token: string) => boolean {
  let place: 'outside' | 'update' | 'name' | 'value' | 'behind' = 'outside';
  let [name, previous] = ['', ''];
  const placeInName = (word: string): typeof place => {
    if (word === '=' || (word === 'to' && previous !== '.'))
      return isApplicationSetting(name) ? 'value' : 'outside';
    name = (word === '.' || previous === '.' ? name : '') + word.replaceAll('"', '');
    return word === '(' ? 'outside' : 'name';
  };
  const placeAfter = (word: string): typeof place => {
    if (word === ';') return 'outside';
    if (place === 'update') return previous === 'update' && word === '(' ? 'outside' : 'update';
    if (place === 'value') return 'behind';
    if (place === 'behind' && !clauses.test(word)) return word === ',' ? 'value' : 'behind';
    if (place === 'name') return placeInName(word);
    return word === 'update' ? 'update' : word === 'set' ? 'name' : 'outside';
  };
  return (token) => {
    const word = token.toLowerCase();
    place = placeAfter(word);
    previous = word;
    return place === 'behind' && word !== 'default';
  };
}

/** Replaces the string constants in a statement, and the values of applications' settings. They can be passwords or personal data. */
export function maskedStatement(statement: string): string {
  // The end of a nested comment cannot be found by a regular expression.
  if (nestedComment.test(statement)) return '…';
  const isValue = settingReader();
  return statement
    .replace(quoted, (found) => (/^(--|\/\*|")/.test(found) ? found : mask))
    .replace(tokens, (token) => (!/^(--|\/\*)/.test(token) && isValue(token) ? mask : token));
}
