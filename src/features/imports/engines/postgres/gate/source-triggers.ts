import { quoteIdentifier } from '../../../../../base/engines/postgres/quote.ts';
import { textOf, type SqlSession } from '../../../../../base/engines/sql.ts';
import { GaveUp, inAttempts, isConflict } from './attempts.ts';
import { gateFunction, gateName, holderText, setSourceState, sourceState } from './source-gate.ts';

/** In ms; users of a table wait at most this long behind a change of its triggers. */
const lockMs = { first: 100, longest: 600 };

const removalMs = 120_000;

const oids = (tables: readonly { readonly oid: number }[]): string =>
  `{${tables.map(({ oid }) => oid).join(',')}}`;

async function tablesWithTrigger(session: SqlSession, name: string): Promise<readonly string[]> {
  const rows = await session.rows(
    'SELECT tgrelid::regclass::text AS name FROM pg_trigger WHERE tgname = $1',
    [gateName(name)],
  );
  return rows.map((row) => textOf(row, 'name'));
}

/** The quoted names of the tables whose trigger is missing, or would not always fire. */
export async function unguardedTables(
  session: SqlSession,
  name: string,
  tables: readonly { readonly oid: number }[],
): Promise<readonly string[]> {
  const rows = await session.rows(
    `SELECT id::regclass::text AS name FROM unnest($1::oid[]) AS id
      WHERE NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = id AND tgname = $2 AND tgenabled = 'A')`,
    [oids(tables), gateName(name)],
  );
  return rows.map((row) => textOf(row, 'name'));
}

/**
 * The first lock holds no reader or writer. It waits long enough for PostgreSQL to cancel an autovacuum.
 * @returns false if the table is in use
 */
async function changeTable(
  session: SqlSession,
  table: string,
  statements: string,
  waitMs: number,
): Promise<boolean> {
  try {
    await session.query(
      `BEGIN; SET LOCAL synchronous_commit = off;
       SELECT set_config('lock_timeout', (LEAST(setting::int, 10000) + 1000)::text, true)
         FROM pg_settings WHERE name = 'deadlock_timeout';
       LOCK TABLE ONLY ${table} IN SHARE UPDATE EXCLUSIVE MODE;
       SET LOCAL lock_timeout = ${String(waitMs)}; ${statements}; COMMIT`,
    );
    return true;
  } catch (error) {
    if (!isConflict(error)) throw error;
    await session.query('ROLLBACK');
    return false;
  }
}

/** One table at a time. It ends at the first one that is in use, or a writer of many would be held again and again. */
async function changeTables(
  session: SqlSession,
  tables: readonly string[],
  statementsOf: (table: string) => string,
  attempt: number,
): Promise<void> {
  for (const table of tables) {
    if (
      await changeTable(session, table, statementsOf(table), Math.min(lockMs.first * attempt, lockMs.longest))
    )
      continue;
    const users = await session.rows(
      `SELECT DISTINCT ${holderText} AS what FROM pg_locks AS held
        WHERE relation = $1::regclass AND granted
          AND database = (SELECT oid FROM pg_database WHERE datname = current_database()) LIMIT 5`,
      [table],
    );
    const list = users.map((row) => textOf(row, 'what')).join('; ');
    throw new GaveUp(`table ${table} of the source is in use${list === '' ? '' : `: ${list}`}`);
  }
}

/**
 * Gives each table the trigger of the gate. Its lock waits for the table's writers, so all later ones have passed the gate.
 * @throws GaveUp
 */
export async function guardTables(
  session: SqlSession,
  name: string,
  tables: readonly { readonly oid: number }[],
  attempt: number,
): Promise<void> {
  const trigger = quoteIdentifier(gateName(name));
  const having = new Set(await tablesWithTrigger(session, name));
  const create = (table: string): string =>
    `CREATE TRIGGER ${trigger} BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON ${table}
       FOR EACH STATEMENT EXECUTE FUNCTION ${gateFunction(name)};`;
  await changeTables(
    session,
    await unguardedTables(session, name, tables),
    (table) =>
      `${having.has(table) ? '' : create(table)} ALTER TABLE ONLY ${table} ENABLE ALWAYS TRIGGER ${trigger}`,
    attempt,
  );
}

/**
 * Lets the source accept writes, and removes all that belongs to the gate.
 * @throws KlusterError import_switch_gave_up if a table stays in use
 */
export async function removeSourceGate(
  session: SqlSession,
  name: string,
  signal: AbortSignal,
): Promise<void> {
  const gate = quoteIdentifier(gateName(name));
  if ((await sourceState(session, name)) !== null) await setSourceState(session, name, 'removed');
  await inAttempts(
    { goal: 'remove the triggers of the import', patienceMs: removalMs, signal },
    async (attempt) =>
      changeTables(
        session,
        await tablesWithTrigger(session, name),
        (table) => `DROP TRIGGER IF EXISTS ${gate} ON ${table}`,
        attempt,
      ),
  );
  await session.query(`DROP SCHEMA IF EXISTS ${gate} CASCADE`);
}
