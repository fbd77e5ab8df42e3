import type { SqlSession } from '../../../../base/engines/sql.ts';
import type { SelectedTable } from './dump-program.ts';
import { statementsFor } from './selected-tables.ts';

/** The own parameters of a partition come last, so they win. */
const selectStatements = `
  SELECT format('ALTER TABLE %s SET (%s)', COALESCE(inhrelid, pg_class.oid)::regclass,
                string_agg(format('%I = %L', option_name, option_value), ', ' ORDER BY ordinality)) AS statement
    FROM json_array_elements_text($1::json) AS name JOIN pg_class ON pg_class.oid = to_regclass(name)
    LEFT JOIN pg_partitioned_table ON partrelid = pg_class.oid
    LEFT JOIN pg_inherits ON inhparent = partrelid AND $2 = 'partitioned'
   CROSS JOIN pg_options_to_table(reloptions) WITH ORDINALITY
   WHERE option_name <> 'shard' AND (partrelid IS NOT NULL OR pg_class.oid IN (SELECT ftrelid FROM pg_foreign_table))
   GROUP BY pg_class.oid, inhrelid
   ORDER BY inhrelid IS NULL, 1`;

/**
 * The statements for the storage parameters that pg_dump leaves out. The session needs an empty search_path.
 * @param copies what distributed tables become. A partitioned table cannot have parameters, so its partitions get them.
 */
export function storageParametersOf(
  session: SqlSession,
  tables: readonly SelectedTable[],
  copies: 'distributed' | 'partitioned',
): Promise<readonly string[]> {
  return statementsFor(session, selectStatements, tables, copies);
}
