import { queryOptions } from '@tanstack/react-query';
import type { SqlTable } from '../../../src/base/core/complete-sql.ts';
import { client } from './client.ts';

/** Names as the user must write them. */
const statement = `
  SELECT CASE WHEN pg_table_is_visible(relation.oid) THEN '' ELSE quote_ident(schema.nspname) || '.' END
           || quote_ident(relation.relname),
         json_agg(quote_ident(field.attname) ORDER BY field.attnum)
    FROM pg_class AS relation
    JOIN pg_namespace AS schema ON schema.oid = relation.relnamespace
    JOIN pg_attribute AS field ON field.attrelid = relation.oid AND field.attnum > 0 AND NOT field.attisdropped
   WHERE relation.relkind IN ('r', 'p', 'v', 'm', 'f') AND has_schema_privilege(schema.oid, 'USAGE')
     AND schema.nspname NOT IN ('pg_catalog', 'information_schema', 'kluster')
   GROUP BY relation.oid, relation.relname, schema.nspname ORDER BY relation.relname`;

const mostTables = 2000;
const staleMs = 60_000;

function columnsOf(json: string): readonly string[] {
  try {
    const found: unknown = JSON.parse(json);
    return Array.isArray(found) ? found.map(String) : [];
  } catch {
    // The manager cuts very long values: a table with a thousand columns.
    return [];
  }
}

/** The tables of a database with their columns, for suggestions in the editor. */
export const sqlTablesQuery = (cluster: number, database: string) =>
  queryOptions({
    queryKey: ['sql tables', cluster, database],
    queryFn: async ({ signal }): Promise<readonly SqlTable[]> => {
      const found = await client.runStatement(
        cluster,
        { statement, database, limit: mostTables },
        { signal },
      );
      return found.rows.map(([name, columns]) => ({ name: name ?? '', columns: columnsOf(columns ?? '[]') }));
    },
    staleTime: staleMs,
    retry: false,
  });
