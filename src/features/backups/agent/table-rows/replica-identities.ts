import type { SqlSession } from '../../../../base/engines/sql.ts';
import type { SelectedTable } from './dump-program.ts';
import { statementsFor } from './selected-tables.ts';

/** Tables of early extensions have NOTHING. An ordinary copy does not get it: PostgreSQL would refuse its updates once it is published. */
const selectStatements = `
  SELECT format('ALTER TABLE %s REPLICA IDENTITY %s', ftrelid::regclass,
                CASE relreplident WHEN 'f' THEN 'FULL' WHEN 'n' THEN 'NOTHING' ELSE 'DEFAULT' END) AS statement
    FROM json_array_elements_text($1::json) AS name JOIN pg_foreign_table ON ftrelid = to_regclass(name)
    JOIN pg_class ON pg_class.oid = ftrelid
   WHERE relreplident = 'f' OR relreplident IN ('d', 'n') AND $2 = 'foreign'
   ORDER BY 1`;

/**
 * The statements for the replica identities that pg_dump leaves out for foreign tables. It writes USING INDEX with the index. The session
 * needs an empty search_path.
 * @param copies how most are created. A foreign table begins with NOTHING; an ordinary one, also a mirrored or typed one, with DEFAULT.
 */
export function replicaIdentitiesOf(
  session: SqlSession,
  tables: readonly SelectedTable[],
  copies: 'foreign' | 'ordinary',
): Promise<readonly string[]> {
  return statementsFor(session, selectStatements, tables, copies);
}
