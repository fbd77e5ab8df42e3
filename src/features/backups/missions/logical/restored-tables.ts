import { createHash } from 'node:crypto';
import type { NamedTables } from '../../../../base/core/parameters/table-name.ts';
import { shortenedName, tablesText } from '../../../../base/core/parameters/table-name.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { until } from '../../../../base/core/timing.ts';
import { quoteIdentifier } from '../../../../base/engines/postgres/quote.ts';
import { textOf, type SqlSession } from '../../../../base/engines/sql.ts';
import { tablesOf } from '../../engines/named-tables.ts';
import type { RestoredItem } from './prepared.ts';

export interface TableAt {
  readonly schema: string;
  readonly table: string;
}

/** In ms; time for a compute node to apply all definitions of its cluster. */
const definitionsMs = 120_000;

const quoted = ({ schema, table }: TableAt): string => `${quoteIdentifier(schema)}.${quoteIdentifier(table)}`;

interface TablePart extends TableAt {
  readonly kind: 'INDEX' | 'SEQUENCE';
}

/** Indexes and sequences of tables. They share one name space with tables. */
export async function partsOf(
  session: SqlSession,
  tables: readonly TableAt[],
): Promise<readonly TablePart[]> {
  const rows = await session.rows(
    `WITH given AS (SELECT to_regclass(name)::oid AS oid FROM json_array_elements_text($1::json) AS name)
     SELECT nspname AS schema, relname AS name, relkind = 'S' AS is_sequence
       FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace
      WHERE pg_class.oid IN (SELECT indexrelid FROM pg_index JOIN given ON indrelid = given.oid)
         OR (relkind = 'S' AND pg_class.oid IN (
              SELECT objid FROM pg_depend JOIN given ON refobjid = given.oid
               WHERE classid = 'pg_class'::regclass AND refclassid = 'pg_class'::regclass AND deptype IN ('a', 'i')))
      ORDER BY pg_class.oid`,
    [JSON.stringify(tables.map(quoted))],
  );
  return rows.map((row) => ({
    schema: textOf(row, 'schema'),
    table: textOf(row, 'name'),
    kind: row['is_sequence'] === true ? 'SEQUENCE' : 'INDEX',
  }));
}

const shown = (found: NamedTables): string => tablesText(found);

/**
 * Renames the tables in the temporary cluster. Its compute node may still be applying definitions. Can be
 * repeated.
 */
export async function renameTables(
  session: SqlSession,
  { from, to }: RestoredItem,
  signal: AbortSignal,
): Promise<void> {
  const isThere = async (name: NamedTables): Promise<boolean> => (await tablesOf(session, name)).length > 0;
  const isRenamed = shown(from) !== shown(to);
  await until(signal, definitionsMs, `${shown(from)} to be defined`, async () =>
    (await isThere(from)) || (isRenamed && (await isThere(to))) ? true : 'it is not',
  );
  if (!isRenamed || !(await isThere(from)) || from.schema === null || to.schema === null) return;
  if (from.table === null || to.table === null) {
    const names = `${quoteIdentifier(from.schema)} RENAME TO ${quoteIdentifier(to.schema)}`;
    await session.query(`ALTER SCHEMA ${names}`);
    return;
  }
  if (from.schema !== to.schema)
    await session.query(`CREATE SCHEMA IF NOT EXISTS ${quoteIdentifier(to.schema)}`);
  const tables = await tablesOf(session, from);
  const [root, ...partitions] = tables;
  if (root === undefined) return;
  // The existing table of the target has indexes and sequences with the old names.
  if (from.table !== to.table) {
    for (const part of await partsOf(session, tables)) {
      const name = quoteIdentifier(partName(part.table, from.table, to.table));
      await session.query(`ALTER ${part.kind} ${quoted(part)} RENAME TO ${name}`);
    }
  }
  // The table itself last: its old name shows that the renaming is not complete.
  for (const partition of partitions) {
    const isElsewhere = partition.schema !== from.schema || from.schema !== to.schema;
    const name = isElsewhere ? partition.table : partName(partition.table, from.table, to.table);
    await rename(session, partition, { schema: to.schema, table: name });
  }
  await rename(session, root, { schema: to.schema, table: to.table });
}

/** New name of a partition, index or sequence, while its table still has the old name. */
function partName(part: string, former: string, table: string): string {
  const whole = part.startsWith(former) ? `${table}${part.slice(former.length)}` : `${table}_${part}`;
  if (shortenedName(whole) === whole) return whole;
  // Names may differ only in what is cut off.
  const end = `_${createHash('sha256').update(whole).digest('hex').slice(0, 8)}`;
  return shortenedName(end + whole).slice(end.length) + end;
}

async function rename(session: SqlSession, from: TableAt, to: TableAt): Promise<void> {
  if (from.table !== to.table)
    await session.query(`ALTER TABLE ${quoted(from)} RENAME TO ${quoteIdentifier(to.table)}`);
  if (from.schema === to.schema) return;
  const moved = quoted({ schema: from.schema, table: to.table });
  await session.query(`ALTER TABLE ${moved} SET SCHEMA ${quoteIdentifier(to.schema)}`);
}

/** @throws KlusterError restored_table_exists */
export async function makeWay(
  session: SqlSession,
  wanted: NamedTables,
  { names, owner }: { readonly names: readonly TableAt[]; readonly owner: string },
): Promise<void> {
  const taken = await session.rows(
    `SELECT nspname AS schema, relname AS name FROM json_array_elements_text($1::json) AS given(name)
       JOIN pg_class ON pg_class.oid = to_regclass(given.name)
       JOIN pg_namespace ON pg_namespace.oid = relnamespace`,
    [JSON.stringify(names.map(quoted))],
  );
  const [first] = [
    ...(await tablesOf(session, wanted)),
    ...taken.map((row) => ({ schema: textOf(row, 'schema'), table: textOf(row, 'name') })),
  ];
  if (first !== undefined)
    throw new KlusterError('restored_table_exists', `${shown({ ...wanted, ...first })} is there already`);
  if (wanted.schema !== null && wanted.table !== null)
    await session.query(
      `CREATE SCHEMA IF NOT EXISTS ${quoteIdentifier(wanted.schema)} AUTHORIZATION ${quoteIdentifier(owner)}`,
    );
}

/** Removes the views and sequences of an incomplete restore. They have no guard, and not all of them go with its tables. */
export async function removeUnguarded(session: SqlSession, tables: readonly TableAt[]): Promise<void> {
  const rows = await session.rows(
    `SELECT format('DROP %s IF EXISTS %s CASCADE',
                   CASE relkind WHEN 'v' THEN 'VIEW' WHEN 'm' THEN 'MATERIALIZED VIEW' ELSE 'SEQUENCE' END, name) AS statement
       FROM json_array_elements_text($1::json) AS name JOIN pg_class ON pg_class.oid = to_regclass(name)
      WHERE relkind IN ('v', 'm')
         OR (relkind = 'S' AND NOT EXISTS (SELECT 1 FROM pg_depend WHERE refobjid = pg_class.oid AND refclassid = 'pg_class'::regclass))`,
    [JSON.stringify(tables.map(quoted))],
  );
  for (const row of rows) await session.query(textOf(row, 'statement'));
}
