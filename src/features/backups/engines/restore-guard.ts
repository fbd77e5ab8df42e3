/**
 * A restored table is created with a guard: a CHECK constraint that accepts only the rows of the loading role. So a table
 * with a guard belongs to the restore and has no row of an application. Only such tables are loaded or dropped.
 */
import { fixedDelay, retry } from '../../../base/core/retry.ts';
import { quoteIdentifier, quoteText } from '../../../base/engines/postgres/quote.ts';
import { EngineSqlError } from '../../../base/engines/sql-error.ts';
import { overAllTables, textOf, type SqlSession } from '../../../base/engines/sql.ts';

/** The beginning of the names of a job's guards. Applications see them in their errors. */
export const guardPrefix = (job: number): string => `kluster_restoring_job_${String(job)}_`;

export interface Guard {
  readonly name: string;
  readonly role: string;
}

/**
 * Adds the guard to the statements of pg_dump that create these tables: a later statement would let writers in before it.
 * @param tables quoted as PostgreSQL quotes them
 * @returns also the tables that it has found. A typed table has no list of columns; its partitions have one.
 */
export function withGuards(
  definitions: string,
  tables: readonly string[],
  { name, role }: Guard,
): { readonly text: string; readonly guarded: readonly string[] } {
  const constraint = `CONSTRAINT ${quoteIdentifier(name)} CHECK (SESSION_USER = ${quoteText(role)})`;
  const wanted = new Set(tables);
  const guarded: string[] = [];
  const text = definitions.replace(createTable, (whole, start: string, table: string, end?: string) => {
    if (!wanted.has(table)) return whole;
    guarded.push(table);
    return `${start}${table} (${constraint}${end ?? ','}`;
  });
  return { text, guarded };
}

const identifier = String.raw`(?:"(?:[^"]|"")+"|[^\s".]+)`;
/** After the comment with which pg_dump begins an object, so that the text of a function does not match. */
const createTable = new RegExp(
  String.raw`(\n-- Name: .*\n--\n\nCREATE (?:UNLOGGED |FOREIGN )?TABLE )(${identifier}\.${identifier}) \((\n\))?`,
  'g',
);

/** Tables before their partitions and children, which inherit the guard. */
const selectGuarded = `
  SELECT conrelid::regclass::text AS name, conname AS guard, coninhcount > 0 AS is_inherited FROM pg_constraint
   WHERE contype = 'c' AND starts_with(conname, $1) ORDER BY is_inherited, conrelid`;

export async function guardedTables(session: SqlSession, prefix: string): Promise<readonly string[]> {
  return (await session.rows(selectGuarded, [prefix])).map((row) => textOf(row, 'name'));
}

/** A restored event trigger would add rows to restored tables, or fail at their guards. */
export const withoutEventTriggers = 'SET session_replication_role = replica';

/** deadlock_detected, lock_not_available, object_in_use */
const busy: ReadonlySet<string | undefined> = new Set(['40P01', '55P03', '55006']);

/** Readers and other jobs can use the tables already. */
async function whenFree(session: SqlSession, statement: string, signal: AbortSignal): Promise<void> {
  const when = (error: unknown): boolean => error instanceof EngineSqlError && busy.has(error.sqlState);
  const end = performance.now() + overAllTables.timeoutMs;
  await retry({ ...fixedDelay(1000), signal, when, deadline: () => end }, () =>
    session.query(statement, overAllTables),
  );
}

export async function dropGuardedTables(
  session: SqlSession,
  prefix: string,
  signal: AbortSignal,
): Promise<void> {
  await session.query(withoutEventTriggers);
  for (const table of await guardedTables(session, prefix))
    await whenFree(session, `DROP TABLE IF EXISTS ${table} CASCADE`, signal);
}

/** Opens the tables to applications. Can be repeated. */
export async function removeGuards(session: SqlSession, prefix: string, signal: AbortSignal): Promise<void> {
  await session.query(withoutEventTriggers);
  // Each round frees one level of inheritance.
  for (;;) {
    const own = (await session.rows(selectGuarded, [prefix])).filter((row) => row['is_inherited'] === false);
    if (own.length === 0) return;
    for (const row of own) {
      const [table, guard] = [textOf(row, 'name'), quoteIdentifier(textOf(row, 'guard'))];
      await whenFree(session, `ALTER TABLE IF EXISTS ${table} DROP CONSTRAINT IF EXISTS ${guard}`, signal);
    }
  }
}
