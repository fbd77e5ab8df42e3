/** pg_dump leaves out the replica identities of foreign tables, except USING INDEX. The sessions need an empty search_path. */
import type { SqlSession } from '../../../../base/engines/sql.ts';
import type { SelectedTable } from './dump-program.ts';
import { statementsFor } from './selected-tables.ts';

/** An identity whose index was dropped acts as NOTHING. */
const selectStatements = `
  SELECT format('ALTER TABLE %s REPLICA IDENTITY %s', ftrelid::regclass,
                CASE relreplident WHEN 'f' THEN 'FULL' WHEN 'd' THEN 'DEFAULT' ELSE 'NOTHING' END) AS statement
    FROM json_array_elements_text($1::json) AS name JOIN pg_foreign_table ON ftrelid = to_regclass(name)
    JOIN pg_class ON pg_class.oid = ftrelid
   WHERE CASE $2 WHEN 'full' THEN relreplident = 'f'
                 ELSE relreplident <> 'i' OR NOT EXISTS (SELECT FROM pg_index WHERE indrelid = ftrelid AND indisreplident) END
   ORDER BY 1`;

/**
 * The statements for copies as ordinary tables. They do not get NOTHING, which the tables of early extensions have: PostgreSQL would
 * refuse their updates once they are published.
 */
export const fullIdentitiesOf = (
  session: SqlSession,
  tables: readonly SelectedTable[],
): Promise<readonly string[]> => statementsFor(session, selectStatements, tables, 'full');

/** The statements that give restored tables the identities of the source. None for those that have it: tables of other servers refuse any. */
export async function missingIdentities(
  from: SqlSession,
  to: SqlSession,
  tables: readonly SelectedTable[],
): Promise<readonly string[]> {
  const present = new Set(await statementsFor(to, selectStatements, tables, 'all'));
  const wanted = await statementsFor(from, selectStatements, tables, 'all');
  return wanted.filter((statement) => !present.has(statement));
}
