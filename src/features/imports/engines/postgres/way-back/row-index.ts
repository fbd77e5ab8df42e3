import { quoteIdentifier } from '../../../../../base/engines/postgres/quote.ts';
import { EngineSqlError } from '../../../../../base/engines/sql-error.ts';
import { textOf, type SqlSession } from '../../../../../base/engines/sql.ts';
import type { OldColumn, OldTable } from './old-tables.ts';

/**
 * A table without a key gets an index on a hash of its values when its first row is changed or deleted. Otherwise each
 * round would read the whole table.
 */

/** @param prefix the alias of a row with its dot, or nothing */
export type RowHash = (prefix: string) => string;

/** The expression must fit into a row of the system catalogs. */
const mostColumns = 32;

const prefixOf = (name: string): string => `${name}_rows_`;

/** SQLSTATEs: there is no hash function, or no array of the type. */
const unhashable: ReadonlySet<string | undefined> = new Set(['42883', '42704']);

/** What is added to the name of a column so that it can be hashed; null if an index cannot have it. */
async function hashableForm(source: SqlSession, { type, baseType }: OldColumn): Promise<string | null> {
  await source.query('SAVEPOINT hashable');
  try {
    await source.query(`SELECT hash_array(ARRAY[NULL::${baseType ?? type}])`);
    await source.query('RELEASE hashable');
    return '';
  } catch (error) {
    if (!(error instanceof EngineSqlError) || !unhashable.has(error.sqlState)) throw error;
    await source.query('ROLLBACK TO hashable');
  }
  const stable = await source.rows(
    "SELECT FROM pg_type JOIN pg_proc ON pg_proc.oid = typoutput WHERE pg_type.oid = $1::regtype AND provolatile = 'i'",
    [type],
  );
  return stable.length > 0 ? '::text' : null;
}

/** The session must be in a transaction. Null if no column can be hashed, or the role cannot create the index. */
export async function indexRows(source: SqlSession, name: string, table: OldTable): Promise<RowHash | null> {
  const allowed = "SELECT FROM pg_class WHERE oid = $1 AND has_schema_privilege(relnamespace, 'CREATE')";
  if ((await source.rows(allowed, [table.oid])).length === 0) return null;
  const values: string[] = [];
  for (const column of table.columns.filter(({ isGenerated }) => !isGenerated).slice(0, mostColumns)) {
    const form = await hashableForm(source, column);
    if (form !== null) values.push(`${quoteIdentifier(column.name)}${form}`);
  }
  if (values.length === 0) return null;
  // Only the hash of an array has the same name for all types.
  const hash: RowHash = (prefix) =>
    `hash_array(ARRAY[${values.map((value) => `hash_array(ARRAY[${prefix}${value}])`).join(', ')}])`;
  const index = `${prefixOf(name)}${String(table.oid)}`;
  const there = await source.rows('SELECT FROM pg_class WHERE relname = $1', [index]);
  if (there.length === 0)
    await source.query(`CREATE INDEX ${quoteIdentifier(index)} ON ${table.name} (${hash('')})`);
  return hash;
}

/** Applications may use the tables meanwhile. */
export async function dropRowIndexes(source: SqlSession, name: string): Promise<void> {
  const rows = await source.rows(
    "SELECT oid::regclass::text AS name FROM pg_class WHERE relkind = 'i' AND starts_with(relname, $1)",
    [prefixOf(name)],
  );
  for (const row of rows) await source.query(`DROP INDEX CONCURRENTLY IF EXISTS ${textOf(row, 'name')}`);
}
