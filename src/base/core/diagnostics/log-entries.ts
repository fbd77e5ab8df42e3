import { maskedStatement } from '../masked-statement.ts';
import { jsonWithoutSecrets, leftOut, withoutSecretForms } from './secret-forms.ts';

/** `lines`: each line is an entry. Those of Kluster and etcd are JSON. */
export type LogFormat = 'postgres' | 'mysql' | 'lines';

/** In characters. The rest of an entry is dropped before it is searched, so the time for each has a limit. */
const longestEntry = 16_384;

/** Where a new entry begins. Statements and reports of crashes have several lines. */
const beginnings: Readonly<Record<LogFormat, RegExp>> = {
  postgres: /\n(?!\t)/,
  mysql: /\n(?=\d{4}-\d\d-\d\dT)/,
  lines: /\n/,
};

/** `isCut`: the text begins somewhere in an entry. Without its beginning, nobody can tell what this entry contains. */
export const entriesOf = (text: string, format: LogFormat, isCut: boolean): readonly string[] =>
  text
    .split(beginnings[format])
    .slice(isCut ? 1 : 0)
    .map((entry) => entry.trimEnd())
    .filter((entry) => entry !== '');

const written =
  /^(?:\{.{0,40}?"ts":")?(\d{4}-\d\d-\d\d)[ T](\d\d:\d\d:\d\d(?:\.\d+)?)(Z| UTC| ?[+-]\d\d(?::?\d\d)?)?/;

/** In ms since 1970. A time without a known zone is one of this machine. */
export function timeOf(entry: string): number | undefined {
  const [, number] = /^\{"level":\d+,"time":(\d+)/.exec(entry) ?? [];
  if (number !== undefined) return Number(number);
  const [, day, clock = '', zone = ''] = written.exec(entry) ?? [];
  const time = day === undefined ? Number.NaN : Date.parse(`${day} ${clock} ${zone.replace('Z', 'UTC')}`);
  return Number.isNaN(time) ? undefined : time;
}

/** Quotes can stand within a value, so everything between the first and the last one goes. */
function withoutQuoted(text: string): string {
  const names =
    /\b(?:relation|table|column|constraint|index|view|sequence|schema|database|role|user|function|type|trigger|extension|parameter|file|directory|worker|host|address|socket|cursor|savepoint) "[^"\n]{0,300}"|(?<!\w)["']/g;
  const first = [...text.matchAll(names)].find(([found]) => found.length === 1);
  if (first === undefined) return text;
  const last = text.lastIndexOf(first[0]);
  const rest = text.slice(last + 1);
  // Otherwise the value may have no end, because the entry was shortened.
  const isClosed = last > first.index && rest.length < 200 && !/["']/.test(rest);
  return text.slice(0, first.index) + leftOut + (isClosed ? rest : '');
}

/** Without constants and comments. A statement that may have a secret, or whose quotes are in doubt, ends early. */
function withoutValues(statement: string): string {
  const doubt = statement.search(/(?<=passw(?:or)?d|secret|identified)\b|\\'/i);
  const masked = maskedStatement(doubt < 0 ? statement : statement.slice(0, doubt)).replaceAll(
    /--[^\n]*|\/\*[\s\S]*?(?:\*\/|$)|(?<![\w$])\d[\w.]*/g,
    '…',
  );
  return doubt < 0 ? masked : `${masked} ${leftOut}`;
}

const statementAfter =
  /^(?:duration: [\d.]+ ms {2})?(?:statement|(?:execute|parse|bind) [^:\n]*): |^Failed process was running: /;

/** The lines of DETAIL and CONTEXT that have no values. */
const harmless =
  /^\t?(?:Process \d+ waits for .*|Process holding the lock: .*|Connection matched .*|PL\/pgSQL function [^"]* line \d+ at [\w ]+)$/;

function postgresMessage(level: string, message: string, isOfFailedStatement: boolean): string {
  const [beginning] = statementAfter.exec(message) ?? [];
  if (beginning !== undefined) return beginning + withoutValues(message.slice(beginning.length));
  if (level === 'STATEMENT' || level === 'QUERY') return withoutValues(message);
  if (/^duration: [\d.]+ ms {2}plan:|^parameters: /i.test(message)) return leftOut;
  if (level !== 'CONTEXT' && (level !== 'DETAIL' || !isOfFailedStatement)) return withoutQuoted(message);
  const [first = '', ...others] = message.split('\n');
  return harmless.test(first) ? [first, ...others.filter((line) => harmless.test(line))].join('\n') : leftOut;
}

function postgresCleaner(): (entry: string) => string {
  let isOfFailedStatement = true;
  return (entry) => {
    const [, prefix, level = '', message = ''] =
      /^([^\n]{0,300}?([\p{L}\d]{2,}) ?: {2})([\s\S]*)/u.exec(entry) ?? [];
    if (prefix === undefined) return withoutQuoted(entry);
    if (/^(?:LOG|WARNING|ERROR|FATAL|PANIC)$/.test(level)) isOfFailedStatement = level === 'ERROR';
    const isKnown =
      /^(?:DEBUG\d?|INFO|NOTICE|LOG|WARNING|ERROR|FATAL|PANIC|DETAIL|HINT|QUERY|CONTEXT|LOCATION|STATEMENT)$/.test(
        level,
      );
    // In another language, a statement cannot be told from a message.
    return prefix + (isKnown ? postgresMessage(level, message, isOfFailedStatement) : leftOut);
  };
}

/** Errors of replication and reports of crashes have statements. Reports of deadlocks have rows as well. */
const cleanMysql = (entry: string): string =>
  entry
    .replace(/\b(Query(?: \(\w+\))?: )[\s\S]*?(?=\nConnection ID \(thread ID\)|$)/, `$1${leftOut}`)
    .replace(/(\nMySQL thread id \d+|\blen \d+; hex )[\s\S]*/, `$1 ${leftOut}`);

function cleanLine(line: string): string {
  try {
    return line.startsWith('{') ? jsonWithoutSecrets(JSON.parse(line)) : withoutSecretForms(line);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    return withoutSecretForms(line);
  }
}

/** A function for the entries of one log, in their order. It removes secrets, and the values of applications. */
export function entryCleaner(format: LogFormat): (entry: string) => string {
  const ofEngine = format === 'postgres' ? postgresCleaner() : cleanMysql;
  return (entry) => {
    const shortened = entry.slice(0, longestEntry);
    const cleaned = format === 'lines' ? cleanLine(shortened) : withoutSecretForms(ofEngine(shortened));
    return shortened === entry ? cleaned : `${cleaned} ${leftOut}`;
  };
}
