import { createHash } from 'node:crypto';
import { generatePassword } from '../../../../base/core/trust/seal.ts';
import { withPostgres } from '../../../../base/engines/postgres/connection.ts';
import { quoteIdentifier, quoteText } from '../../../../base/engines/postgres/quote.ts';
import { scramVerifier } from '../../../../base/engines/postgres/scram.ts';
import { patientLogin, textOf, type SqlAddress, type SqlSession } from '../../../../base/engines/sql.ts';
import type { SelectedTable } from './dump-program.ts';
import { namesParameter } from './selected-tables.ts';

interface Loading {
  /** A repeated call removes the role of an interrupted one. */
  readonly user: string;
  /** It gets no more rights than this role. */
  readonly owner: string;
  /** All restored tables, views and sequences. */
  readonly relations: readonly SelectedTable[];
}

/** @param key identifies the work */
export const loadingRoleOf = (key: string): string =>
  `kluster_load_${createHash('sha256').update(key).digest('hex').slice(0, 16)}`;

/**
 * Creates a temporary role on this compute node that can write to the owner's tables, and drops it afterwards. Rows must not be
 * loaded by a superuser: CHECK constraints and triggers run functions of other users, and these could take over all
 * rights of the session, also after `SET SESSION AUTHORIZATION`.
 */
export async function withLoadingRole<T>(
  superuser: SqlAddress,
  { user, owner, relations }: Loading,
  signal: AbortSignal,
  work: (login: { readonly user: string; readonly password: string }) => Promise<T>,
): Promise<T> {
  const password = generatePassword();
  const asSuperuser = (run: (session: SqlSession) => Promise<void>): Promise<void> =>
    // Also after an abort, so that no role is left.
    withPostgres({ ...patientLogin, ...superuser }, AbortSignal.timeout(cleanUpMs), async (session) => {
      await session.query('SET kluster.local_ddl = on');
      await run(session);
    });
  signal.throwIfAborted();
  await asSuperuser(async (session) => {
    await dropRole(session, user);
    const name = quoteIdentifier(user);
    const [found] = await session.rows('SELECT rolsuper FROM pg_roles WHERE rolname = $1', [owner]);
    // The rows are hidden already, and the role must not be a member of a superuser.
    const bypass = found?.['rolsuper'] === true ? 'BYPASSRLS' : 'NOBYPASSRLS';
    await session.query(`CREATE ROLE ${name} LOGIN ${bypass} PASSWORD ${quoteText(scramVerifier(password))}`);
    for (const grant of await grantsFor(session, owner, relations))
      await session.query(`GRANT ${grant} TO ${name}`);
  });
  try {
    return await work({ user, password });
  } finally {
    await asSuperuser((session) => dropRole(session, user));
  }
}

const cleanUpMs = 60_000;

/**
 * Everything that the owner may do or has revoked from itself. For a superuser or a predefined role, only its restored relations. A
 * superuser also has the schemas of the others.
 */
async function grantsFor(
  session: SqlSession,
  owner: string,
  relations: readonly SelectedTable[],
): Promise<readonly string[]> {
  const rows = await session.rows(
    `WITH owner AS (SELECT oid, rolname, rolsuper, rolsuper OR starts_with(rolname, 'pg_') AS is_special FROM pg_roles WHERE rolname = $2),
          reached AS (
            SELECT pg_class.oid, relkind, nspname, relname, is_special, relowner, relowner = owner.oid AS is_own
              FROM json_array_elements_text($1::json) AS name JOIN pg_class ON pg_class.oid = to_regclass(name)
              JOIN pg_namespace ON pg_namespace.oid = relnamespace JOIN owner ON owner.oid = relowner OR rolsuper)
     SELECT format('%I', rolname) AS granted FROM owner WHERE NOT is_special
     UNION SELECT format('ALL ON %s %I.%I', CASE relkind WHEN 'S' THEN 'SEQUENCE' ELSE 'TABLE' END, nspname, relname)
       FROM reached
      WHERE is_own AND (is_special OR NOT has_table_privilege(relowner, oid, CASE relkind WHEN 'S' THEN 'UPDATE' ELSE 'INSERT' END))
     UNION SELECT format('USAGE ON SCHEMA %I', nspname) FROM reached
     UNION SELECT format('CONNECT ON DATABASE %I', current_database())
      WHERE NOT has_database_privilege('public', current_database(), 'CONNECT')`,
    [namesParameter(relations), owner],
  );
  return rows.map((row) => textOf(row, 'granted'));
}

/** With all privileges, and with everything that a function has created in its name. */
async function dropRole(session: SqlSession, user: string): Promise<void> {
  const known = await session.rows('SELECT 1 AS found FROM pg_roles WHERE rolname = $1', [user]);
  if (known.length === 0) return;
  const name = quoteIdentifier(user);
  await session.query(`DROP OWNED BY ${name} CASCADE`);
  await session.query(`DROP ROLE ${name}`);
}
