import type { NamedTables } from '../../../base/core/parameters/table-name.ts';
import { textOf, type SqlSession } from '../../../base/engines/sql.ts';

export interface FoundTable {
  readonly schema: string;
  readonly table: string;
  /** False for views, for tables of other servers, and for partitioned tables, whose rows are in the partitions. */
  readonly hasRows: boolean;
}

const inSelectedSchema = `CASE WHEN $1::text IS NULL THEN nspname !~ '^(pg_|information_schema$|kluster$)' ELSE nspname = $1 END`;

/**
 * The tables that a name stands for: a table with its partitions, or all tables and views of a schema or
 * database.
 */
export async function tablesOf(
  session: SqlSession,
  { schema, table }: Pick<NamedTables, 'schema' | 'table'>,
): Promise<readonly FoundTable[]> {
  const rows = await session.rows(
    `WITH RECURSIVE found AS (
       SELECT pg_class.oid FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace
        WHERE relkind IN ('r', 'p', 'f', 'v', 'm') AND ($2::text IS NULL OR relname = $2)
          AND ${inSelectedSchema}
          AND NOT EXISTS (SELECT 1 FROM pg_depend WHERE objid = pg_class.oid AND classid = 'pg_class'::regclass AND deptype = 'e')
       UNION SELECT inhrelid FROM pg_inherits JOIN found ON inhparent = found.oid)
     SELECT nspname AS schema, relname AS name, relkind = 'r' OR srvname = 'kluster' AS has_rows
       FROM found JOIN pg_class ON pg_class.oid = found.oid
       LEFT JOIN pg_foreign_table ON ftrelid = found.oid LEFT JOIN pg_foreign_server ON pg_foreign_server.oid = ftserver
       JOIN pg_namespace ON pg_namespace.oid = relnamespace ORDER BY found.oid`,
    [schema, table],
  );
  return rows.map((row) => ({
    schema: textOf(row, 'schema'),
    table: textOf(row, 'name'),
    hasRows: row['has_rows'] === true,
  }));
}

/** The sequences of a schema or database that no table owns. The dump of a table has none of them. */
export async function freeSequencesOf(
  session: SqlSession,
  { schema, table }: Pick<NamedTables, 'schema' | 'table'>,
): Promise<readonly FoundTable[]> {
  if (table !== null) return [];
  const rows = await session.rows(
    `SELECT nspname AS schema, relname AS name FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace
      WHERE relkind = 'S' AND ${inSelectedSchema}
        AND NOT EXISTS (SELECT 1 FROM pg_depend
                         WHERE objid = pg_class.oid AND classid = 'pg_class'::regclass AND deptype IN ('a', 'i', 'e'))`,
    [schema],
  );
  return rows.map((row) => ({ schema: textOf(row, 'schema'), table: textOf(row, 'name'), hasRows: false }));
}
