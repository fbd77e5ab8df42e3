import { nameParts } from './sql-name.ts';

/**
 * Tables as named by a console: a table `db_$$_schema.table`, a schema `db_$$_schema`, or a database `db`.
 * People can also write `db.schema.table` and `db.schema`, with the quotes of SQL. In the form of consoles, which is
 * also the stored one, quotes are ordinary characters.
 */
export interface NamedTables {
  readonly database: string;
  /** Null: all schemas. */
  readonly schema: string | null;
  readonly table: string | null;
}

export const tableScopes = ['table', 'schema', 'db'] as const;
export type TableScope = (typeof tableScopes)[number];

const separator = '_$$_';
/** In bytes; PostgreSQL would cut off the rest of a name silently. */
const longestName = 63;

const isName = (text: string): boolean =>
  text !== '' && !text.includes('\0') && new TextEncoder().encode(text).length <= longestName;

/** The text without the characters at its end that do not fit into a name. */
export function shortenedName(text: string): string {
  const characters = Array.from(text);
  while (new TextEncoder().encode(characters.join('')).length > longestName) characters.pop();
  return characters.join('');
}

/** The full form of `db.schema.table`, which is enough for names without dots. Other texts stay as they are. */
function fullTableName(text: string): string {
  const [database, schema, table, ...more] = text.split('.');
  const isShort = table !== undefined && more.length === 0 && !text.includes(separator);
  return isShort ? `${String(database)}${separator}${String(schema)}.${table}` : text;
}

const partCounts = { db: 1, schema: 2, table: 3 } as const;

/** For messages. */
export const tablesRule = (scope: TableScope): string =>
  `must name a ${scope} in the form ${['db', 'schema', 'table'].slice(0, partCounts[scope]).join('.')}`;

/** Undefined if the text does not match the scope. */
export function parseTables(given: string, scope: TableScope): NamedTables | undefined {
  const isQuoted = /(?:^|\.)"/.test(given) && !given.replaceAll(/"[^"]*"/g, '""').includes(separator);
  if (!isQuoted) return parseUnquoted(given, scope);
  const parts = nameParts(given);
  if (parts === undefined) return given.includes(separator) ? parseUnquoted(given, scope) : undefined;
  const [database = '', schema = null, table = null] = parts;
  return parts.length === partCounts[scope] && parts.every(isName) ? { database, schema, table } : undefined;
}

function parseUnquoted(given: string, scope: TableScope): NamedTables | undefined {
  const isShortSchema = scope === 'schema' && !given.includes(separator) && given.split('.').length === 2;
  const full = isShortSchema ? given.split('.').join(separator) : given;
  const text = scope === 'table' ? fullTableName(given) : full;
  const [database = '', rest, ...more] = text.split(separator);
  if (!isName(database) || more.length > 0) return undefined;
  if (scope === 'db') return rest === undefined ? { database, schema: null, table: null } : undefined;
  if (rest === undefined) return undefined;
  if (scope === 'schema') return isName(rest) ? { database, schema: rest, table: null } : undefined;
  const dot = rest.indexOf('.');
  const schema = rest.slice(0, dot);
  const table = rest.slice(dot + 1);
  return isName(schema) && isName(table) && dot > 0 ? { database, schema, table } : undefined;
}

/** The form of consoles, or the one with quotes where that would be read as other tables, as with a dot in a schema. */
export function tablesText({ database, schema, table }: NamedTables): string {
  const inDatabase = [schema, table].filter((name) => name !== null);
  const text = schema === null ? database : `${database}${separator}${inDatabase.join('.')}`;
  const narrowest = table === null ? 'schema' : 'table';
  const read = parseTables(text, schema === null ? 'db' : narrowest);
  if (read?.database === database && read.schema === schema && read.table === table) return text;
  return [database, ...inDatabase].map((name) => `"${name.replaceAll('"', '""')}"`).join('.');
}

/** The form for people: `db.schema.table`. */
export const shownTables = ({ database, schema, table }: NamedTables): string =>
  [database, schema, table].filter((name) => name !== null).join('.');
