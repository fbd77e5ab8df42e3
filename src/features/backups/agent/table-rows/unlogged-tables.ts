import type { SqlSession } from '../../../../base/engines/sql.ts';
import type { SelectedTable } from './dump-program.ts';
import { statementsFor } from './selected-tables.ts';

/**
 * A table stays logged if a logged one refers to it, because the key could not be restored. Extensions before 1.9 accepted such
 * keys. Since PostgreSQL 18, all partitioned tables of a dump are logged. SET UNLOGGED also changes the sequences of its table.
 */
const selectStatements = `
  WITH RECURSIVE logged (relid) AS (
    SELECT oid FROM pg_class LEFT JOIN pg_partitioned_table ON partrelid = oid
     WHERE relpersistence = 'p' OR partrelid IS NOT NULL AND current_setting('server_version_num')::int >= 180000
     UNION
    SELECT confrelid FROM logged JOIN pg_constraint ON conrelid = relid AND contype = 'f' AND conparentid = 0
  ), parts AS (
    SELECT objid AS part, refobjid AS whole FROM pg_inherits JOIN pg_depend ON (objid, refobjid) = (inhrelid, inhparent)
     WHERE classid = 'pg_class'::regclass AND refclassid = classid AND deptype = 'a' AND $2 = 'partitioned'
     GROUP BY 1, 2 HAVING count(*) > 1
  ), unlogged AS (
    SELECT ftrelid FROM json_array_elements_text($1::json) AS name JOIN pg_foreign_table ON ftrelid = to_regclass(name)
      LEFT JOIN parts ON part = ftrelid JOIN pg_class ON pg_class.oid = COALESCE(whole, ftrelid)
     WHERE relpersistence = 'u' AND NOT EXISTS (SELECT FROM logged JOIN pg_constraint ON conrelid = relid
                                                 WHERE conparentid = 0 AND confrelid IN (ftrelid, whole))
  )
  SELECT 1 AS step, format('ALTER TABLE %s SET UNLOGGED', ftrelid::regclass) AS statement FROM unlogged
   UNION ALL
  SELECT 2, format('ALTER SEQUENCE %s SET LOGGED', seqrelid::regclass)
    FROM unlogged JOIN pg_depend ON refobjid = ftrelid AND classid = 'pg_class'::regclass AND refclassid = classid
    JOIN pg_sequence ON seqrelid = objid JOIN pg_class ON pg_class.oid = seqrelid
   WHERE relpersistence = 'p'
   ORDER BY 1, 2`;

/**
 * The statements for UNLOGGED, which pg_dump cannot write for foreign tables. They must run before the foreign keys exist. The
 * session needs an empty search_path.
 * @param copies what distributed tables become. For a partitioned table, only the flags of its partitions count.
 */
export function persistenceOf(
  session: SqlSession,
  tables: readonly SelectedTable[],
  copies: 'distributed' | 'partitioned',
): Promise<readonly string[]> {
  return statementsFor(session, selectStatements, tables, copies);
}
