import { numberOf, textOf, type SqlAddress, type SqlSession } from '../sql.ts';
import { inEachDatabase } from './indexes.ts';

/** Tables on shards are shown as ordinary ones, but have no file. Oids below 16384 are PostgreSQL's own. */
const selectTables = `
  SELECT relation.oid::regclass::text AS name FROM pg_class AS relation
   WHERE relkind = 'r' AND relfilenode <> 0 AND relpersistence <> 't' AND relation.oid >= 16384
     AND relnamespace NOT IN (SELECT oid FROM pg_namespace WHERE nspname = 'kluster')
     AND NOT EXISTS (SELECT FROM pg_depend
                      WHERE classid = 'pg_class'::regclass AND objid = relation.oid AND deptype = 'e')
   ORDER BY 1`;

/** Their DDL is not logged. Rows of an extension's table count if pg_dump would save them. */
const selectObjects = `
  SELECT 'the publication ' || quote_ident(pubname) AS what FROM pg_publication
  UNION ALL
  SELECT 'the subscription ' || quote_ident(subname) FROM pg_subscription
    JOIN pg_database AS own ON own.oid = subdbid WHERE datname = current_database()
  UNION ALL
  SELECT 'the table space ' || quote_ident(spcname) FROM pg_tablespace
   WHERE oid >= 16384 AND current_database() = 'postgres'
  UNION ALL
  SELECT 'rows of ' || saved.id::regclass
    FROM pg_extension, unnest(extconfig, extcondition) AS saved (id, condition)
    JOIN pg_class AS relation ON relation.oid = saved.id
   WHERE CASE WHEN relkind = 'r' THEN query_to_xml(
           format('SELECT 1 FROM %s %s LIMIT 1', saved.id::regclass, condition), false, true, '')::text <> '' END`;

/** In words, for a message. */
async function localDataIn(session: SqlSession, database: string): Promise<readonly string[]> {
  const tables = await session.rows(selectTables);
  const others = await session.rows(selectObjects);
  const [objects = {}] = await session.rows('SELECT count(*)::float8 AS count FROM pg_largeobject_metadata');
  return [
    ...tables.map((row) => `the local table ${textOf(row, 'name')}`),
    ...others.map((row) => textOf(row, 'what')),
    ...(numberOf(objects, 'count') > 0 ? ['large objects'] : []),
  ].map((what) => `${what} in database ${database}`);
}

/** Data that only this compute node has. Neither the shards nor the DDL log can give them to a new one. */
export const readLocalData = async (address: SqlAddress, signal: AbortSignal): Promise<readonly string[]> =>
  (await inEachDatabase(address, signal, localDataIn)).flat();
