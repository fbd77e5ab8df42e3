/**
 * Tables as named by a console: a table `db_$$_schema.table`, a schema `db_$$_schema`, or a database `db`.
 * People can also write `db.schema.table` and `db.schema`.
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
export function fullTableName(text: string): string {
  const [database, schema, table, ...more] = text.split('.');
  const isShort = table !== undefined && more.length === 0 && !text.includes(separator);
  return isShort ? `${String(database)}${separator}${String(schema)}.${table}` : text;
}

/** Undefined if the text does not match the scope. */
export function parseTables(given: string, scope: TableScope): NamedTables | undefined {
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

export function tablesText({ database, schema, table }: NamedTables): string {
  if (schema === null) return database;
  return `${database}${separator}${schema}${table === null ? '' : `.${table}`}`;
}

/** The form for people: `db.schema.table`. */
export const shownTables = ({ database, schema, table }: NamedTables): string =>
  [database, schema, table].filter((name) => name !== null).join('.');
