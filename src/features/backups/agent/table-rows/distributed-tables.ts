import { EngineSqlError } from '../../../../base/engines/sql-error.ts';
import { textOf, type SqlSession } from '../../../../base/engines/sql.ts';
import type { SelectedTable } from './dump-program.ts';
import { statementsFor } from './selected-tables.ts';

const featureNotSupported = '0A000';

/** A generated partition depends on its table twice (`compute/src/table/part.h`). */
const isGenerated = `(SELECT count(*) > 1 FROM pg_depend
                       WHERE classid = 'pg_class'::regclass AND objid = inhrelid
                         AND refclassid = classid AND refobjid = inhparent AND deptype = 'a')`;

const selectStatements = `
  SELECT format('ALTER TABLE %s SET (partitions = %s)', name, count(*)) AS statement
    FROM json_array_elements_text($1::json) AS name JOIN pg_inherits ON inhparent = to_regclass(name)
   GROUP BY name
  HAVING bool_and(${isGenerated})`;

/** The session needs an empty search_path. */
export async function generatedPartitions(session: SqlSession): Promise<ReadonlySet<string>> {
  const rows = await session.rows(
    `SELECT inhrelid::regclass::text AS name FROM pg_inherits WHERE ${isGenerated}`,
  );
  return new Set(rows.map((row) => textOf(row, 'name')));
}

/** A new distribution replaces the generated partitions. They can be dropped without their table only after a detachment. */
export async function withoutGenerated(session: SqlSession, oids: readonly string[]): Promise<string[]> {
  const rows = await session.rows(`SELECT inhrelid::text AS oid FROM pg_inherits WHERE ${isGenerated}`);
  const generated = new Set(rows.map((row) => textOf(row, 'oid')));
  return oids.filter((oid) => !generated.has(oid));
}

/** The statements that make copies of these tables distributed ones. pg_dump writes ordinary partitions. */
export function distributionsOf(
  session: SqlSession,
  tables: readonly SelectedTable[],
): Promise<readonly string[]> {
  return statementsFor(session, selectStatements, tables);
}

/** Can be repeated. Returns a complaint for each statement that is refused, as it is by an extension before 1.9. */
export async function distributeAgain(
  session: SqlSession,
  statements: readonly string[],
): Promise<readonly string[]> {
  const complaints: string[] = [];
  for (const statement of statements) {
    try {
      await session.query(statement);
    } catch (error) {
      if (!(error instanceof EngineSqlError) || error.sqlState !== featureNotSupported) throw error;
      complaints.push(`run this when all compute nodes are updated: ${statement}`);
    }
  }
  return complaints;
}
