import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { textOf, type SqlSession } from '../../../../base/engines/sql.ts';
import type { SelectedTable } from './dump-program.ts';
import { namesParameter } from './selected-tables.ts';

/** A part of the row level security of a table. */
export interface RowSecurity {
  /** As PostgreSQL prints it, with its schema. */
  readonly table: string;
  /** `ENABLE`, `FORCE`, or `POLICY` and its name. */
  readonly part: string;
  readonly statement: string;
}

/**
 * First the tables: without their policies they show no rows to anybody but their owners. Restrictive policies come
 * before the others, so that the tables never show more rows than they should.
 */
const selectStatements = `
  WITH secured AS (
         SELECT pg_class.* FROM json_array_elements_text($1::json) AS name
           JOIN pg_class ON pg_class.oid = to_regclass(name)
          WHERE $2 = 'everywhere' OR EXISTS (SELECT FROM pg_foreign_table WHERE ftrelid = pg_class.oid)),
       policy AS (
         SELECT pg_policy.*, CASE polcmd WHEN 'r' THEN 'SELECT' WHEN 'a' THEN 'INSERT' WHEN 'w' THEN 'UPDATE'
                                         WHEN 'd' THEN 'DELETE' ELSE 'ALL' END AS command,
                (SELECT string_agg(COALESCE(quote_ident(rolname), 'PUBLIC'), ', ' ORDER BY rolname)
                   FROM unnest(polroles) AS role LEFT JOIN pg_roles ON pg_roles.oid = role) AS roles
           FROM pg_policy)
  SELECT 1 AS place, oid::regclass::text AS name, 'ENABLE' AS part,
         format('ALTER TABLE %s ENABLE ROW LEVEL SECURITY', oid::regclass) AS statement
    FROM secured WHERE relrowsecurity
  UNION ALL
  SELECT 2, oid::regclass::text, 'FORCE', format('ALTER TABLE %s FORCE ROW LEVEL SECURITY', oid::regclass)
    FROM secured WHERE relforcerowsecurity
  UNION ALL
  SELECT CASE WHEN polpermissive THEN 4 ELSE 3 END, polrelid::regclass::text, 'POLICY ' || polname,
         format('CREATE POLICY %I ON %s AS %s FOR %s TO %s', polname, polrelid::regclass,
                CASE WHEN polpermissive THEN 'PERMISSIVE' ELSE 'RESTRICTIVE' END, command, roles)
           || COALESCE(' USING (' || pg_get_expr(polqual, polrelid) || ')', '')
           || COALESCE(' WITH CHECK (' || pg_get_expr(polwithcheck, polrelid) || ')', '')
    FROM policy JOIN secured ON secured.oid = polrelid
   ORDER BY 1, 2, 3`;

/**
 * Row level security of all these tables, or only of those on shards, which pg_dump leaves out. The session needs an empty
 * search_path, so that all names include their schema.
 */
export async function rowSecurityOf(
  session: SqlSession,
  tables: readonly SelectedTable[],
  where: 'shards' | 'everywhere',
): Promise<readonly RowSecurity[]> {
  const rows = await session.rows(selectStatements, [namesParameter(tables), where]);
  return rows.map((row) => ({
    table: textOf(row, 'name'),
    part: textOf(row, 'part'),
    statement: textOf(row, 'statement'),
  }));
}

/**
 * Hides the rows of new tables from everybody but the owner, until `secureTables` has created the policies. The loading
 * role can still write, as a member of the owner or with BYPASSRLS. For a predefined role it has neither, so such tables stay as they are.
 */
export async function hideRows(session: SqlSession, wanted: readonly RowSecurity[]): Promise<void> {
  const tables = wanted.filter(({ part }) => part === 'ENABLE').map(({ table }) => table);
  const rows = await session.rows(
    `SELECT format('ALTER TABLE %s %s ROW LEVEL SECURITY', pg_class.oid::regclass, change) AS statement
       FROM json_array_elements_text($1::json) AS name JOIN pg_class ON pg_class.oid = to_regclass(name)
       CROSS JOIN LATERAL (VALUES ('ENABLE', NOT relrowsecurity), ('NO FORCE', relforcerowsecurity)) AS changes (change, is_needed)
      WHERE is_needed AND (relkind = 'p' OR NOT starts_with(pg_get_userbyid(relowner), 'pg_'))`,
    [JSON.stringify(tables)],
  );
  for (const row of rows) await session.query(textOf(row, 'statement'));
}

/**
 * Gives the tables their row level security, as far as they lack it.
 * @throws KlusterError program_failed, e.g. because a policy is for a role that does not exist
 */
export async function secureTables(
  session: SqlSession,
  tables: readonly SelectedTable[],
  wanted: readonly RowSecurity[],
): Promise<void> {
  const keyOf = ({ table, part }: RowSecurity): string => JSON.stringify([table, part]);
  const there = new Set((await rowSecurityOf(session, tables, 'everywhere')).map(keyOf));
  for (const one of wanted) {
    if (there.has(keyOf(one))) continue;
    try {
      await session.query(one.statement);
    } catch (error) {
      throw new KlusterError(
        'program_failed',
        `the row level security of ${one.table} cannot be restored: ${one.part}: ${errorText(error)}`,
        { cause: error },
      );
    }
  }
}
