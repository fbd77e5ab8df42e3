import { numberOf, textOf, type SqlAddress, type SqlSession } from '../sql.ts';
import { inEachDatabase } from './indexes.ts';

/** Tables on shards are shown as ordinary ones, but have no file. Oids below 16384 are PostgreSQL's own. */
const selectTables = `
  SELECT relation.oid::regclass::text AS name, pg_relation_size(relation.oid) > 0 AS has_rows FROM pg_class AS relation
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

/**
 * Objects that users have named. Those that belong to another one are left out, because versions differ in them: members of
 * extensions, array types, the triggers of foreign keys. Each node gets Kluster's own roles when it needs them.
 */
const selectDefinitions = `
  SELECT named.type || ' ' || named.identity AS what
    FROM (SELECT tableoid, oid FROM pg_namespace WHERE nspname !~ '^pg_'
          UNION ALL SELECT tableoid, oid FROM pg_class WHERE relkind IN ('v', 'm', 'S', 'f') AND relpersistence <> 't'
          UNION ALL SELECT tableoid, oid FROM pg_proc
          UNION ALL SELECT tableoid, oid FROM pg_type
          UNION ALL SELECT tableoid, oid FROM pg_trigger
          UNION ALL SELECT tableoid, oid FROM pg_rewrite
          UNION ALL SELECT tableoid, oid FROM pg_policy
          UNION ALL SELECT tableoid, oid FROM pg_event_trigger
          UNION ALL SELECT tableoid, oid FROM pg_extension
          UNION ALL SELECT tableoid, oid FROM pg_operator
          UNION ALL SELECT tableoid, oid FROM pg_cast
          UNION ALL SELECT tableoid, oid FROM pg_collation
          UNION ALL SELECT tableoid, oid FROM pg_ts_config
          UNION ALL SELECT tableoid, oid FROM pg_ts_dict
          UNION ALL SELECT tableoid, oid FROM pg_foreign_server
          UNION ALL SELECT tableoid, oid FROM pg_authid WHERE current_database() = 'postgres' AND rolname !~ '^kluster_'
          UNION ALL SELECT tableoid, oid FROM pg_database WHERE current_database() = 'postgres') AS object (class, id),
         pg_identify_object(class, id, 0) AS named
   WHERE id >= 16384 AND named.identity !~ '(^|[ (])pg_temp[._]' AND named.schema IS DISTINCT FROM 'kluster'
     AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = class AND objid = id AND deptype IN ('e', 'i'))`;

/** In words, for a message. */
async function localDataIn(
  session: SqlSession,
  database: string,
  withEmptyTables: boolean,
): Promise<readonly string[]> {
  const tables = (await session.rows(selectTables)).filter(
    (row) => withEmptyTables || row['has_rows'] === true,
  );
  // Otherwise query_to_xml() asks for snapshots of the shards, which wait as long as the node is behind the DDL log.
  await session.query(
    "SELECT set_config(name, 'off', false) FROM pg_settings WHERE name = 'kluster.consistent_reads'",
  );
  const others = await session.rows(selectObjects);
  const [objects = {}] = await session.rows(
    'SELECT count(*)::float8 AS count FROM ONLY pg_largeobject_metadata',
  );
  return [
    ...tables.map((row) => `the local table ${textOf(row, 'name')}`),
    ...others.map((row) => textOf(row, 'what')),
    ...(numberOf(objects, 'count') > 0 ? ['large objects'] : []),
  ].map((what) => `${what} in database ${database}`);
}

/** Data that only this compute node has. Neither the shards nor the DDL log can give them to a new one. */
export const readLocalData = async (
  address: SqlAddress,
  signal: AbortSignal,
  { withEmptyTables = true } = {},
): Promise<readonly string[]> =>
  (
    await inEachDatabase(address, signal, (session, database) =>
      localDataIn(session, database, withEmptyTables),
    )
  ).flat();

/** In words that are the same on all compute nodes that have the object. */
export async function readDefinitionNames(
  address: SqlAddress,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const names = await inEachDatabase(address, signal, async (session, database) =>
    (await session.rows(selectDefinitions)).map(
      (row) => `the ${textOf(row, 'what')} in database ${database}`,
    ),
  );
  return names.flat();
}
