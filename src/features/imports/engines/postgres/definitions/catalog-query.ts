import type { Static, TSchema } from 'typebox';
import Value from 'typebox/value';
import { textOf, type SqlParameter, type SqlSession } from '../../../../../base/engines/sql.ts';

/** The rows of a query, with arrays and nested objects. An oid must be cast to int8 to become a number. */
export async function typedRows<Row extends TSchema>(
  session: SqlSession,
  schema: Row,
  query: string,
  parameters: readonly SqlParameter[] = [],
): Promise<readonly Static<Row>[]> {
  const rows = await session.rows(`SELECT to_json(found)::text AS row FROM (${query}) AS found`, parameters);
  return rows.map((row) => {
    const value: unknown = JSON.parse(textOf(row, 'row'));
    Value.Assert(schema, value);
    return value;
  });
}

/** FirstNormalObjectId: initdb has made the objects below it. */
export const firstUserOid = 16_384;

/** A condition: is this the name of something that an import has made? */
export const isImportName = (name: string): string => `starts_with(${name}, 'kluster_import_')`;

/** For FROM: the large objects, without those in which a way back saves its state. */
export const userLargeObjects = `pg_largeobject_metadata WHERE oid NOT IN (
  SELECT objoid FROM pg_description WHERE classoid = 'pg_largeobject'::regclass AND ${isImportName('description')})`;

/** The owners of large objects whose privileges the session lacks. */
export const foreignObjectOwners = `SELECT DISTINCT lomowner::regrole::text AS name FROM ${userLargeObjects} AND NOT pg_has_role(lomowner, 'USAGE')`;

/** A condition: does the schema with this oid belong to the application? */
export const inUserSchema = (oid: string): string =>
  `${oid} IN (SELECT oid FROM pg_namespace WHERE nspname !~ '^(pg_|kluster_import_|information_schema$)')`;

/** A condition: does the object exist by itself, and not as a part of an extension or of another object? */
export const standsAlone = (catalog: string, oid: string): string =>
  `NOT EXISTS (SELECT FROM pg_depend part WHERE part.classid = '${catalog}'::regclass AND part.objid = ${oid}
                  AND part.objsubid = 0 AND part.deptype IN ('e', 'i'))`;

/** A condition for a row of pg_class. */
export const isUserRelation = (alias: string): string =>
  `${inUserSchema(`${alias}.relnamespace`)} AND ${standsAlone('pg_class', `${alias}.oid`)}`;

/** A column that some versions of PostgreSQL do not have, as text; NULL in these. */
export const newerColumn = (alias: string, column: string): string => `(to_jsonb(${alias}) ->> '${column}')`;

/** The names of the columns of a table, in the order of an array of their numbers. */
export const columnNames = (table: string, numbers: string): string =>
  `ARRAY(SELECT named.attname::text FROM unnest(${numbers}) WITH ORDINALITY AS listed (number, place)
           JOIN pg_attribute named ON named.attrelid = ${table} AND named.attnum = listed.number ORDER BY listed.place)`;

/** Runs queries that only read, in one snapshot. */
export async function inSnapshot<T>(session: SqlSession, work: () => Promise<T>): Promise<T> {
  // Compiling would take longer than any of these queries. A lock that is not granted would keep others waiting behind it.
  await session.query(
    `BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY;
     SET LOCAL search_path = ''; SET LOCAL jit = off; SET LOCAL lock_timeout = '20s'`,
  );
  const [ended] = await Promise.allSettled([work()]);
  const [closed] = await Promise.allSettled([session.query('ROLLBACK')]);
  if (ended.status === 'rejected') throw ended.reason;
  if (closed.status === 'rejected') throw closed.reason;
  return ended.value;
}

export async function serverVersion(session: SqlSession): Promise<number> {
  const [row] = await session.rows("SELECT current_setting('server_version_num') AS version");
  return Number(row?.['version']);
}
