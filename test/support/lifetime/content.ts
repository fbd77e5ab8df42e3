import type { Client } from 'pg';
import { quoteText } from '../../../src/base/engines/postgres/quote.ts';
import { lookups } from './indexes.ts';
import { oddRole, oddSchema } from './names.ts';

/** The definitions, and the rows of each table, as sorted texts. */
export type Content = Readonly<Record<string, readonly string[]>>;

const own = `relnamespace IN ('public'::regnamespace, quote_ident(${quoteText(oddSchema)})::regnamespace)`;

/** Without what an import keeps on its source until it ends. */
const definitions = `
  WITH own AS (SELECT oid, oid::regclass || ' ' AS name FROM pg_class WHERE ${own} AND relkind IN ('r', 'p'))
  SELECT name || attname || ' ' || format_type(atttypid, atttypmod) || ' ' || attnotnull AS v
    FROM own JOIN pg_attribute ON attrelid = own.oid WHERE attnum > 0 AND NOT attisdropped
  UNION ALL SELECT name || 'index ' || indisunique FROM own JOIN pg_index ON indrelid = own.oid
    WHERE indexrelid::regclass::text !~ 'kluster_import_'
  UNION ALL SELECT name || pg_get_constraintdef(c.oid) FROM own JOIN pg_constraint c ON conrelid = own.oid
    WHERE conparentid = 0
  UNION ALL SELECT name || 'granted' FROM own WHERE has_table_privilege(${quoteText(oddRole)}, oid, 'SELECT')
  UNION ALL SELECT name || tgname FROM own JOIN pg_trigger ON tgrelid = own.oid
    WHERE NOT tgisinternal AND tgname !~ 'kluster_import_'`;

/** As tools read a table. */
const inRanges = (table: string): string =>
  ['<=', '>=']
    .map((side) => `SELECT t::text AS whole FROM ONLY ${table} t WHERE ctid ${side} '(1,0)'`)
    .join(' UNION ALL ');

/** More tables than MySQL joins. */
const longJoin = (table: string): string =>
  `SELECT t62.id::text AS v FROM ${table} t0 ${Array.from({ length: 62 }, (_, at) => `LEFT JOIN ${table} t${String(at + 1)} ON t${String(at + 1)}.id = t${String(at)}.id`).join(' ')}`;

async function texts(session: Client, query: string): Promise<readonly string[]> {
  const { rows } = await session.query<{ v: string }>(query);
  return rows.map(({ v }) => v).toSorted();
}

export async function contentOf(session: Client): Promise<Content> {
  const content: Record<string, readonly string[]> = { definitions: await texts(session, definitions) };
  const tables = `SELECT oid::regclass::text AS v FROM pg_class WHERE ${own} AND relkind = 'r'`;
  for (const table of await texts(session, tables))
    content[table] = await texts(
      session,
      `SELECT left(whole, 1000) || ' ' || md5(whole) AS v FROM (${inRanges(table)} OFFSET 0) AS texts`,
    );
  const indexed = `${tables} AND EXISTS (SELECT FROM pg_attribute WHERE attrelid = pg_class.oid AND attname = 'twice')`;
  for (const table of await texts(session, indexed))
    for (const lookup of lookups)
      content[`${table} ${lookup}`] = await texts(
        session,
        `SELECT id::text AS v FROM ONLY ${table} WHERE ${lookup}`,
      );
  if ('owner' in content) content['long join'] = await texts(session, longJoin('owner'));
  return content;
}
