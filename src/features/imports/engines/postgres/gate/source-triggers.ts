import { quoteIdentifier } from '../../../../../base/engines/postgres/quote.ts';
import { textArray } from '../../../../../base/engines/postgres/text-array.ts';
import { textOf, type SqlSession } from '../../../../../base/engines/sql.ts';
import { GaveUp, inAttempts, isConflict } from './attempts.ts';
import { gateFunction, gateName, holderText, lacksPass, setSourceState, sourceState } from './source-gate.ts';

/** In ms; users of a table wait at most this long behind a change of its triggers. */
const lockMs = { first: 100, longest: 600 };

const removalMs = 120_000;

const oids = (tables: readonly { readonly oid: number }[]): string =>
  `{${tables.map(({ oid }) => oid).join(',')}}`;

/**
 * PostgreSQL fires the statement triggers only of the table that a statement names, and none for a subscription. So each
 * table with rows also has a row trigger. It needs no rights on a parent that was left out, and lets the other rows of this
 * parent change. The statement trigger stays for TRUNCATE, and because it lets a writer wait before it locks rows.
 */
const rowTriggerName = (name: string): string => `${gateName(name)}_rows`;
const triggerNames = (name: string): readonly string[] => [gateName(name), rowTriggerName(name)];

function createTrigger(name: string, trigger: string, table: string): string {
  // The function returns NULL, which would skip the row in a BEFORE trigger. The condition keeps the way back fast.
  const firing =
    trigger === rowTriggerName(name)
      ? `AFTER INSERT OR UPDATE OR DELETE ON ${table} FOR EACH ROW WHEN (${lacksPass(name)})`
      : `BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON ${table} FOR EACH STATEMENT`;
  return `CREATE TRIGGER ${quoteIdentifier(trigger)} ${firing} EXECUTE FUNCTION ${gateFunction(name)};`;
}

async function tablesWithTriggers(session: SqlSession, name: string): Promise<readonly string[]> {
  const rows = await session.rows(
    'SELECT DISTINCT tgrelid, tgrelid::regclass::text AS name FROM pg_trigger WHERE tgname = ANY ($1) ORDER BY tgrelid',
    [textArray(triggerNames(name))],
  );
  return rows.map((row) => textOf(row, 'name'));
}

/** By the quoted name of a table: the statements for its triggers that are missing, or would not always fire. */
async function missingGuards(
  session: SqlSession,
  name: string,
  tables: readonly { readonly oid: number }[],
): Promise<ReadonlyMap<string, string>> {
  // A partitioned table would pass a row trigger on to partitions that were left out.
  const rows = await session.rows(
    `SELECT id::regclass::text AS name, wanted, tgname IS NULL AS is_missing
       FROM unnest($1::oid[]) WITH ORDINALITY AS listed (id, place) LEFT JOIN pg_class ON pg_class.oid = id
      CROSS JOIN LATERAL (SELECT $2::name UNION ALL SELECT $3::name WHERE relkind = 'r') AS triggers (wanted)
       LEFT JOIN pg_trigger ON tgrelid = id AND tgname = wanted
      WHERE tgenabled IS DISTINCT FROM 'A' ORDER BY place`,
    [oids(tables), gateName(name), rowTriggerName(name)],
  );
  const statements = new Map<string, string>();
  for (const row of rows) {
    const [table, trigger] = [textOf(row, 'name'), textOf(row, 'wanted')];
    const create = row['is_missing'] === true ? createTrigger(name, trigger, table) : '';
    const enable = `ALTER TABLE ONLY ${table} ENABLE ALWAYS TRIGGER ${quoteIdentifier(trigger)};`;
    statements.set(table, `${statements.get(table) ?? ''} ${create} ${enable}`);
  }
  return statements;
}

/** The quoted names of the tables with a trigger that is missing, or would not always fire. */
export async function unguardedTables(
  session: SqlSession,
  name: string,
  tables: readonly { readonly oid: number }[],
): Promise<readonly string[]> {
  return [...(await missingGuards(session, name, tables)).keys()];
}

/**
 * The first lock holds no reader or writer. It waits long enough for PostgreSQL to cancel an autovacuum.
 * @returns false if the table is in use
 */
async function changeTable(
  session: SqlSession,
  table: string,
  statements: string,
  attempt: number,
): Promise<boolean> {
  const waitMs = Math.min(lockMs.first * attempt, lockMs.longest);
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
    if (await changeTable(session, table, statementsOf(table), attempt)) continue;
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
 * Gives each table the triggers of the gate. Their lock waits for the table's writers, so all later ones have passed the gate.
 * @throws GaveUp
 */
export async function guardTables(
  session: SqlSession,
  name: string,
  tables: readonly { readonly oid: number }[],
  attempt: number,
): Promise<void> {
  const missing = await missingGuards(session, name, tables);
  // The lock of a trigger lets FOR UPDATE pass, and then holds the change of that row, for which other writers may wait: only
  // deadlock_timeout ends this. The stronger lock holds such a transaction before its row, but also waits for those that
  // only lock rows. So the attempts take turns.
  const lockOf = (table: string): string =>
    attempt % 2 === 0 ? `LOCK TABLE ONLY ${table} IN EXCLUSIVE MODE;` : '';
  await changeTables(
    session,
    [...missing.keys()],
    (table) => `${lockOf(table)} ${missing.get(table) ?? ''}`,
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
        await tablesWithTriggers(session, name),
        (table) =>
          triggerNames(name)
            .map((trigger) => `DROP TRIGGER IF EXISTS ${quoteIdentifier(trigger)} ON ${table}`)
            .join('; '),
        attempt,
      ),
  );
  await session.query(`DROP SCHEMA IF EXISTS ${gate} CASCADE`);
}
