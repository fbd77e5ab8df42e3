import { escapeIdentifier, escapeLiteral } from 'pg';
import { textOf, type SqlSession } from '../sql.ts';
import { scramVerifier } from './scram.ts';

/**
 * Creates the role for applications, or sets its password. The role may create databases, roles and objects.
 * Affects only this compute node; the manager calls it for each one.
 */
export async function defineApplicationRole(
  session: SqlSession,
  role: { readonly user: string; readonly password: string },
): Promise<void> {
  const name = escapeIdentifier(role.user);
  await session.query('SET kluster.local_ddl = on');
  const known = await session.rows('SELECT 1 AS found FROM pg_roles WHERE rolname = $1', [role.user]);
  const verb = known.length > 0 ? 'ALTER' : 'CREATE';
  await session.query(
    `${verb} ROLE ${name} LOGIN CREATEDB CREATEROLE PASSWORD ${escapeLiteral(scramVerifier(role.password))}`,
  );
  await session.query(`GRANT ALL ON DATABASE postgres TO ${name}`);
  await session.query(`GRANT ALL ON SCHEMA public TO ${name}`);
  await session.query('RESET kluster.local_ddl');
}

/** The names of all roles of the server. */
export async function existingRoles(session: SqlSession): Promise<ReadonlySet<string>> {
  const rows = await session.rows('SELECT rolname FROM pg_roles');
  return new Set(rows.map((row) => textOf(row, 'rolname')));
}
