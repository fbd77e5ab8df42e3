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
  readonly tables: readonly SelectedTable[];
}

/** @param key identifies the work */
export const loadingRoleOf = (key: string): string =>
  `kluster_load_${createHash('sha256').update(key).digest('hex').slice(0, 16)}`;

/**
 * Creates a temporary role on this compute node that can write to the tables, and drops it afterwards. Rows must not be
 * loaded by a superuser: CHECK constraints and triggers run functions of other users, and these could take over all
 * rights of the session, also after `SET SESSION AUTHORIZATION`.
 */
export async function withLoadingRole<T>(
  superuser: SqlAddress,
  { user, tables }: Loading,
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
    await session.query(`CREATE ROLE ${name} LOGIN PASSWORD ${quoteText(scramVerifier(password))}`);
    for (const grant of await grantsFor(session, tables)) await session.query(`GRANT ${grant} TO ${name}`);
  });
  try {
    return await work({ user, password });
  } finally {
    await asSuperuser((session) => dropRole(session, user));
  }
}

const cleanUpMs = 60_000;

/**
 * Everything that the owner may do. With several owners, and for a superuser's tables, only the tables themselves:
 * functions of one owner would otherwise get the rights of the others.
 */
async function grantsFor(session: SqlSession, tables: readonly SelectedTable[]): Promise<readonly string[]> {
  const rows = await session.rows(
    `WITH given AS (SELECT to_regclass(name)::oid AS oid FROM json_array_elements_text($1::json) AS name),
          loaded AS (
            SELECT oid FROM given WHERE oid IS NOT NULL
            UNION SELECT objid FROM pg_depend JOIN given ON refobjid = given.oid JOIN pg_class ON pg_class.oid = objid
              WHERE classid = 'pg_class'::regclass AND refclassid = 'pg_class'::regclass AND relkind = 'S')
     SELECT DISTINCT CASE
              WHEN NOT rolsuper AND owners.count = 1 THEN format('%I', rolname)
              WHEN relkind = 'S' THEN format('ALL ON SEQUENCE %I.%I', nspname, relname)
              ELSE format('ALL ON TABLE %I.%I', nspname, relname) END AS granted
       FROM loaded JOIN pg_class ON pg_class.oid = loaded.oid JOIN pg_namespace ON pg_namespace.oid = relnamespace
       JOIN pg_roles ON pg_roles.oid = relowner
       CROSS JOIN (SELECT count(DISTINCT relowner) FROM loaded JOIN pg_class ON pg_class.oid = loaded.oid) AS owners
     UNION SELECT DISTINCT format('USAGE ON SCHEMA %I', nspname)
       FROM loaded JOIN pg_class ON pg_class.oid = loaded.oid JOIN pg_namespace ON pg_namespace.oid = relnamespace`,
    [namesParameter(tables)],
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
