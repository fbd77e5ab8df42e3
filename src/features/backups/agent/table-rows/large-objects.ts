import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import {
  haveSameContents,
  listObjects,
  objectStatements,
  readingObjects,
  type LargeObject,
} from '../../../../base/engines/postgres/large-objects.ts';
import { quoteIdentifier } from '../../../../base/engines/postgres/quote.ts';
import { textArray } from '../../../../base/engines/postgres/text-array.ts';
import { EngineSqlError } from '../../../../base/engines/sql-error.ts';
import { numberOf, textOf, type SqlSession } from '../../../../base/engines/sql.ts';
import type { SelectedTable } from './dump-program.ts';

interface Selected {
  readonly schema: string | null;
  readonly tables: readonly SelectedTable[];
}

/** A query for each place in these tables that holds an oid: below domains, arrays and composite types. */
const oidQueries = `
  WITH RECURSIVE place (type, query) AS (
    SELECT atttypid, format('SELECT %I FROM %s', attname, attrelid::regclass)
      FROM pg_attribute WHERE attrelid = ANY ($1::regclass[]) AND attnum > 0
    UNION ALL
    SELECT part.type, format('SELECT %s FROM (%s) AS whole (value)', part.expression, query)
      FROM place JOIN pg_type ON pg_type.oid = place.type,
           LATERAL (SELECT typbasetype, 'value' WHERE typtype = 'd'
                    UNION ALL SELECT typelem, 'unnest(value)' WHERE typtype = 'b' AND typcategory = 'A'
                    UNION ALL SELECT atttypid, format('(value).%I', attname) FROM pg_attribute WHERE attrelid = typrelid AND attnum > 0
                   ) AS part (type, expression))
  SELECT format('SELECT DISTINCT value::oid::int8 AS id FROM (%s) AS found (value) WHERE value IS NOT NULL', query) AS query
    FROM place WHERE type = 'oid'::regtype`;

/** All of a whole database. Otherwise those that a value of type oid or lo names. */
export async function selectedObjects(
  session: SqlSession,
  { schema, tables }: Selected,
): Promise<readonly LargeObject[]> {
  const all = await listObjects(session);
  if (schema === null || all.length === 0) return all;
  const names = tables
    .filter(({ hasRows }) => hasRows)
    .map((one) => `${quoteIdentifier(one.schema)}.${quoteIdentifier(one.table)}`);
  const columns = await session.rows(oidQueries, [textArray(names)]);
  const named = new Set<number>();
  for (const column of columns)
    for (const row of await session.query(textOf(column, 'query'), readingObjects))
      named.add(numberOf(row, 'id'));
  return all.filter(({ id }) => named.has(id));
}

/** Adds the objects that the target lacks. Its own ones stay, because other rows may name them. Returns complaints. */
export async function restoreObjects(
  from: SqlSession,
  to: SqlSession,
  selected: Selected,
): Promise<readonly string[]> {
  const wanted = await selectedObjects(from, selected);
  const there = new Set((wanted.length === 0 ? [] : await listObjects(to)).map(({ id }) => id));
  for (const { id } of wanted.filter((object) => there.has(object.id)))
    if (!(await haveSameContents(from, to, id)))
      throw new KlusterError(
        'restored_table_exists',
        `large object ${String(id)} is there already, with other contents than the restored rows had: unlink it, or restore into another database`,
      );
  const complaints: string[] = [];
  for (const { id, description } of wanted.filter((object) => !there.has(object.id))) {
    await to.query('BEGIN');
    for await (const statement of objectStatements(from, id)) await to.query(statement);
    await to.query(`SAVEPOINT filled; ${description}`).catch(async (error: unknown) => {
      // A role is missing.
      if (!(error instanceof EngineSqlError && error.sqlState === '42704')) throw error;
      complaints.push(`large object ${String(id)} belongs to the superuser: ${error.message}`);
      await to.query('ROLLBACK TO filled');
    });
    await to.query('COMMIT');
  }
  return complaints.slice(0, 100);
}
