/**
 * A restored table is created with a guard: a CHECK constraint that accepts only the rows of the restore's own sessions. So a table
 * with a guard belongs to the restore and has no row of an application. Only such tables are loaded or dropped.
 */
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { fixedDelay, retry } from '../../../base/core/retry.ts';
import { quoteIdentifier, quoteText } from '../../../base/engines/postgres/quote.ts';
import { EngineSqlError } from '../../../base/engines/sql-error.ts';
import { overAllTables, textOf, type SqlSession } from '../../../base/engines/sql.ts';

/** The beginning of the names of a job's guards. Applications see them in their errors. */
export const guardPrefix = (job: number): string => `kluster_restoring_job_${String(job)}_`;

export interface Guard {
  readonly name: string;
  /** Also the superuser: event triggers and the functions of materialized views can write in its sessions. */
  readonly roles: readonly string[];
}

export const guardConstraint = ({ name, roles }: Guard): string =>
  `CONSTRAINT ${quoteIdentifier(name)} CHECK (SESSION_USER IN (${roles.map((role) => quoteText(role)).join(', ')}))`;

/** Tables before their partitions and children, which inherit the guard. A temporary table can get it by `LIKE`, and belongs to its session. */
const selectGuarded = `
  SELECT conrelid::text AS oid, conrelid::regclass::text AS name, conname AS guard, coninhcount > 0 AS is_inherited,
         CASE relkind WHEN 'f' THEN 'FOREIGN TABLE' ELSE 'TABLE' END AS kind,
         (SELECT inhparent::regclass::text FROM pg_inherits WHERE inhrelid = conrelid AND relispartition) AS parent
    FROM pg_constraint JOIN pg_class ON pg_class.oid = conrelid
   WHERE contype = 'c' AND starts_with(conname, $1) AND relpersistence <> 't' ORDER BY is_inherited, conrelid`;

export async function guardedTables(session: SqlSession, prefix: string): Promise<readonly string[]> {
  return (await session.rows(selectGuarded, [prefix])).map((row) => textOf(row, 'name'));
}

/** An OID outlasts a new name, and a later table of the old name has another one. */
export async function guardedOids(session: SqlSession, prefix: string): Promise<string[]> {
  return (await session.rows(selectGuarded, [prefix])).map((row) => textOf(row, 'oid'));
}

/** deadlock_detected, lock_not_available, object_in_use, and undefined_table after a rename */
const busy: ReadonlySet<string | undefined> = new Set(['40P01', '55P03', '55006', '42P01']);

/** Readers and other jobs can use the tables already. */
async function whenFree(
  session: SqlSession,
  signal: AbortSignal,
  work: () => Promise<unknown>,
): Promise<void> {
  // A restored event trigger would note these statements in a restored table.
  await session.query('SET session_replication_role = replica');
  await session.query('SET kluster.autocommit_before_ddl = off');
  const when = (error: unknown): boolean => error instanceof EngineSqlError && busy.has(error.sqlState);
  const end = performance.now() + overAllTables.timeoutMs;
  const beforeWait = async (): Promise<void> => {
    await session.query('ROLLBACK');
  };
  await retry({ ...fixedDelay(1000), signal, when, beforeWait, deadline: () => end }, work);
}

/** @returns whether there were any */
export async function dropGuardedTables(
  session: SqlSession,
  prefix: string,
  signal: AbortSignal,
): Promise<boolean> {
  const tables = await guardedTables(session, prefix);
  for (const table of tables)
    await whenFree(session, signal, async () => {
      const found = `SELECT * FROM (${selectGuarded}) AS guarded WHERE name = $2`;
      const [row] = await session.rows(found, [prefix, table]);
      // It has gone with an earlier table.
      if (row === undefined) return;
      const { parent } = row;
      // CASCADE would drop the foreign keys that refer to the parent. This fails instead if a row refers to the partition.
      const detach = typeof parent === 'string' ? `ALTER TABLE ${parent} DETACH PARTITION ${table};` : '';
      // The comment locks the table, and fails if a load that was given up has opened it just now.
      await session.query(
        `COMMENT ON CONSTRAINT ${quoteIdentifier(textOf(row, 'guard'))} ON ${table} IS NULL;
         ${detach} DROP ${textOf(row, 'kind')} ${table} CASCADE`,
        overAllTables,
      );
    });
  return tables.length > 0;
}

/** A manager that cannot reach the agent drops its tables, and may be interrupted before it has recorded this. */
async function requireAll(session: SqlSession, oids: readonly string[], hadGuards: boolean): Promise<void> {
  const present = await session.rows(
    'SELECT oid FROM pg_class WHERE oid IN (SELECT id::oid FROM json_array_elements_text($1::json) AS id)',
    [JSON.stringify(oids)],
  );
  const missing = oids.length - present.length;
  // A table without a guard shows that an earlier run has opened all. Applications can drop them since.
  if (missing === 0 || (!hadGuards && present.length > 0)) return;
  throw new KlusterError(
    'restored_table_dropped',
    `${String(missing)} of ${String(oids.length)} loaded tables and partitions were dropped meanwhile`,
  );
}

/**
 * Opens all tables to applications or none, because a failed job drops those that are left. Can be repeated.
 * @param oids of the loaded tables
 * @throws KlusterError restored_table_dropped
 */
export async function removeGuards(
  session: SqlSession,
  prefix: string,
  oids: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  await whenFree(session, signal, async () => {
    await session.query('BEGIN');
    const hadGuards = (await guardedOids(session, prefix)).length > 0;
    // Each round frees one level of inheritance.
    for (;;) {
      const own = (await session.rows(selectGuarded, [prefix])).filter(
        (row) => row['is_inherited'] === false,
      );
      if (own.length === 0) break;
      for (const row of own) {
        const [table, guard] = [textOf(row, 'name'), quoteIdentifier(textOf(row, 'guard'))];
        await session.query(`ALTER TABLE ${table} DROP CONSTRAINT IF EXISTS ${guard}`, overAllTables);
      }
    }
    // The tables are locked now, so none can go between the check and the commit.
    await requireAll(session, oids, hadGuards);
    await session.query('COMMIT', overAllTables);
  });
}
