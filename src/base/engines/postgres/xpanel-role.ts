import type { SqlSession } from '../sql.ts';
import { quoteIdentifier, quoteText } from './quote.ts';
import { scramVerifier } from './scram.ts';

/** XPanel sends the name of the role as its password. */
export const xpanelRole = 'kluster_xpanel';

/**
 * Creates the role of XPanel on this compute node alone. It has only the rights of PUBLIC, which are enough for the system
 * catalogs. XPanel reads `relshardid` from `pg_class`, so the role finds the view of the extension first; the
 * application's role must not, because it would create its tables in the wrong schema. Can be repeated.
 */
export async function defineXpanelRole(session: SqlSession): Promise<void> {
  const role = quoteIdentifier(xpanelRole);
  await session.query('SET kluster.local_ddl = on');
  const known = await session.rows('SELECT 1 AS found FROM pg_roles WHERE rolname = $1', [xpanelRole]);
  const verb = known.length === 0 ? 'CREATE' : 'ALTER';
  // Everybody knows the password, so the role must not be able to take the connections of applications.
  await session.query(
    `${verb} ROLE ${role} LOGIN CONNECTION LIMIT 5 PASSWORD ${quoteText(scramVerifier(xpanelRole))}`,
  );
  await session.query(`ALTER ROLE ${role} SET search_path = kluster, pg_catalog, public`);
  await session.query('RESET kluster.local_ddl');
}
