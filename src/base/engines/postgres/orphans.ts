import { numberOf, textOf, type SqlSession } from '../sql.ts';
import type { TablePlace } from './indexes.ts';

/** Rows that lack their referenced row (`compute/src/constraints/orphans.c`). */

export interface ReferencingTable extends TablePlace {
  readonly oid: string;
  /** An estimate; 0 if there is none. */
  readonly rows: number;
}

const selectTables = `
  SELECT own.oid::text, nspname::text AS schema, relname::text AS name, greatest(reltuples, 0) AS rows
    FROM pg_class AS own JOIN pg_foreign_table ON ftrelid = own.oid JOIN pg_namespace AS schema ON schema.oid = relnamespace
   WHERE own.oid IN (SELECT conrelid FROM pg_constraint WHERE contype = 'f' AND convalidated)
     AND to_regproc('kluster.orphans') IS NOT NULL
   ORDER BY rows, nspname, relname`;

/** The tables on shards that have foreign keys, smallest first. None with an earlier version of the extension. */
export async function readReferencingTables(
  session: SqlSession,
  homeDatabase: string,
): Promise<readonly ReferencingTable[]> {
  return (await session.rows(selectTables)).map((row) => ({
    homeDatabase,
    schema: textOf(row, 'schema'),
    name: textOf(row, 'name'),
    oid: textOf(row, 'oid'),
    rows: numberOf(row, 'rows'),
  }));
}

/** The names of the foreign keys that rows of the table violate. */
export async function readViolatedKeys(
  session: SqlSession,
  { oid }: ReferencingTable,
): Promise<readonly string[]> {
  const rows = await session.rows(
    'SELECT DISTINCT constraint_name FROM kluster.orphans($1::oid) ORDER BY 1',
    [oid],
  );
  return rows.map((row) => textOf(row, 'constraint_name'));
}
