import { KlusterError } from '../../core/errors/kluster-error.ts';
import { numberOf, type SqlSession } from '../sql.ts';
import { poolerRole } from './configuration.ts';
import { quoteIdentifier } from './quote.ts';

/**
 * Creates the role of the pooler on this compute node alone. It may read passwords in their stored form, and nothing
 * else that others may not. Needs a superuser session in database `postgres`. Can be repeated.
 */
export async function definePoolerRole(session: SqlSession): Promise<void> {
  const role = quoteIdentifier(poolerRole);
  const [known] = await session.rows(
    `SELECT (SELECT count(*) FROM pg_attribute, aclexplode(attacl) WHERE attrelid = 'pg_authid'::regclass AND grantee = pg_roles.oid) AS grants
       FROM pg_roles WHERE rolname = $1`,
    [poolerRole],
  );
  if (known !== undefined && numberOf(known, 'grants') > 0) return;
  // Whoever has created it could read all passwords.
  if (known !== undefined)
    throw new KlusterError(
      'invalid_parameters',
      `the cluster has a role ${poolerRole}, but poolers need this name: rename or drop the role`,
    );
  await session.query('SET kluster.local_ddl = on');
  // One transaction, so that the grant marks the role as that of Kluster.
  await session.query(
    `CREATE ROLE ${role} LOGIN; GRANT SELECT (rolname, rolpassword, rolvaliduntil, rolcanlogin) ON pg_catalog.pg_authid TO ${role}`,
  );
  await session.query('RESET kluster.local_ddl');
}
