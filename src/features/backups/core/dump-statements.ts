/** Changes the statements in a dump of definitions, as pg_dump writes them. */

/** Comments, names and literals are matched whole, so that no semicolon in them ends a statement. */
const tokens = /;|--[^\n]*|"[^"]*"|'[^']*'|(\$(?:[A-Za-z_]\w*)?\$)[^]*?\1/g;
/** Comments and commands of psql. */
const preamble = /^(?:\s|--[^\n]*|\\[^\n]*)*/;

/** @param change gets each statement from its first word to its semicolon */
export function changeStatements(dump: string, change: (statement: string) => string): string {
  const parts: string[] = [];
  let start = 0;
  for (const { 0: token, index } of dump.matchAll(tokens)) {
    if (token !== ';') continue;
    const text = dump.slice(start, index + 1);
    const before = preamble.exec(text)?.[0] ?? '';
    parts.push(before, change(text.slice(before.length)));
    start = index + 1;
  }
  return parts.join('') + dump.slice(start);
}

const identifier = String.raw`(?:(?:"[^"]*")+|\w+)`;
const qualified = String.raw`${identifier}\.${identifier}`;
const head = new RegExp(String.raw`^CREATE (UNLOGGED |FOREIGN )?TABLE (${qualified})( OF ${qualified})?`);
/** Every option is on a separate line. */
const server = /\nSERVER kluster\nOPTIONS \(\n(?: {4}\w+ '(?:[^']|'')*',?\n)+\);$/;
/** The shard for the new partitions of a table. */
const partitionShard = /\nWITH \(shard=['"]?(\w+)['"]?\);$/;

export interface CreateTable {
  readonly kind: '' | 'UNLOGGED ' | 'FOREIGN ';
  /** With its schema, quoted as PostgreSQL quotes it. */
  readonly name: string;
  /** ` OF` and the type of a typed table; otherwise empty. */
  readonly type: string;
  /** The columns and further clauses, without the place and the semicolon. */
  readonly body: string;
  /** The clause that puts a foreign table on its shard; null for other tables. */
  readonly server: string | null;
  /** A number, or `all`. */
  readonly shard: string | null;
}

/** Null for other statements. */
export function parseCreateTable(statement: string): CreateTable | null {
  const [start, kind, name, type = ''] = head.exec(statement) ?? [];
  if (start === undefined || name === undefined) return null;
  const onShard = server.exec(statement)?.[0];
  const [forPartitions, shard] = partitionShard.exec(statement) ?? [];
  return {
    kind: kind === 'UNLOGGED ' || kind === 'FOREIGN ' ? kind : '',
    name,
    type,
    body: statement.slice(start.length, -(onShard ?? forPartitions ?? ';').length),
    server: onShard?.slice(0, -1) ?? null,
    shard: shard ?? /^ {4}shard '(\w+)'/m.exec(onShard ?? '')?.[1] ?? null,
  };
}

export function createTableText({ kind, name, type, body, server: clause, shard }: CreateTable): string {
  const place =
    clause?.replace(/^( {4}shard ')\w+/m, `$1${shard ?? ''}`) ??
    (shard === null ? '' : `\nWITH (shard='${shard}')`);
  return `CREATE ${kind}TABLE ${name}${type}${body}${place};`;
}

/** The same table, if it is on a shard, in the form that applications use. */
export const asOrdinary = (table: CreateTable): CreateTable =>
  table.server === null ? table : { ...table, kind: '', server: null };

export function withConstraint(table: CreateTable, constraint: string): CreateTable {
  const { body } = table;
  // A typed table may have no list at all.
  if (!body.startsWith(' (')) return { ...table, body: ` (${constraint})${body}` };
  return { ...table, body: ` (${constraint}${body.startsWith(' (\n)') ? '' : ','}${body.slice(2)}` };
}

const attach = new RegExp(String.raw`^ALTER TABLE ONLY (${qualified}) ATTACH PARTITION (${qualified}) `);

/** The partition that a statement attaches; null for other statements. */
export const attachedBy = (statement: string): string | null => attach.exec(statement)?.[2] ?? null;

/** The table to which a statement attaches a partition; null for other statements. */
export const attachedTo = (statement: string): string | null => attach.exec(statement)?.[1] ?? null;

const attachIndex = new RegExp(String.raw`^ALTER INDEX ${qualified} ATTACH PARTITION (${qualified});`);

/** The index that a statement attaches; null for other statements. */
export const attachedIndex = (statement: string): string | null => attachIndex.exec(statement)?.[1] ?? null;

const addKey = String.raw`ALTER (?:FOREIGN )?TABLE ONLY ${qualified}\n {4}ADD CONSTRAINT ${identifier} (?:PRIMARY KEY|UNIQUE|EXCLUDE)`;
const indexHead = new RegExp(`^(?:CREATE (?:UNIQUE )?INDEX|ALTER INDEX|${addKey}) `);

/** Whether a statement creates or changes an index, also that of a key. */
export const isIndex = (statement: string): boolean => indexHead.test(statement);

/** The query of any other view begins with a space. */
const placeholderView = new RegExp(String.raw`^CREATE VIEW ${qualified} AS\nSELECT[\n;]`);

/** Whether a statement creates the placeholder for a view that can only be defined after the rows, e.g. because it needs a key. */
export const isPlaceholderView = (statement: string): boolean => placeholderView.test(statement);

export const isSetting = (statement: string): boolean =>
  /^(?:SET |SELECT pg_catalog\.set_config\()/.test(statement);
