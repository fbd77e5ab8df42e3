import Type, { type Static } from 'typebox';
import type { SqlSession } from '../../../../../base/engines/sql.ts';
import { firstUserOid, standsAlone, typedRows } from '../definitions/catalog-query.ts';

const TargetObject = Type.Object({ name: Type.String(), drop: Type.String() });

/** Every object in a schema depends on it. A table on a shard is really a foreign table, but is dropped as a table. */
const objects = `
  SELECT kind || ' ' || identity AS name,
         format('DROP %s IF EXISTS %s CASCADE', CASE WHEN catalog = 'pg_proc'::regclass THEN 'routine' ELSE kind END, identity) AS drop
    FROM (SELECT 'pg_namespace'::regclass AS catalog, oid FROM pg_namespace n
           WHERE nspname !~ '^(pg_|(kluster|public|information_schema)$)' AND ${standsAlone('pg_namespace', 'n.oid')}
          UNION
          SELECT d.classid::regclass, d.objid FROM pg_depend d JOIN pg_namespace n ON n.oid = d.refobjid
           WHERE d.refclassid = 'pg_namespace'::regclass AND n.nspname = 'public' AND d.objid >= ${String(firstUserOid)}
             AND d.classid NOT IN ('pg_extension'::regclass, 'pg_default_acl'::regclass)
             AND NOT EXISTS (SELECT FROM pg_depend part WHERE part.classid = d.classid AND part.objid = d.objid
                                AND part.objsubid = 0 AND part.deptype IN ('e', 'i'))) AS found,
         pg_identify_object(catalog, oid, 0) AS o,
         LATERAL (SELECT CASE o.type WHEN 'foreign table' THEN 'table' WHEN 'statistics object' THEN 'statistics' ELSE o.type END) AS k (kind)
   ORDER BY catalog <> 'pg_namespace'::regclass, kind <> 'table', identity`;

/** The schemas of the session's database, and the objects in `public`. Extensions do not count. */
export const readTargetObjects = (session: SqlSession): Promise<readonly Static<typeof TargetObject>[]> =>
  typedRows(session, TargetObject, objects);

/** The names of what keeps an import out of the database. A cut-over would delete its large objects. */
export async function readTargetContents(session: SqlSession): Promise<readonly string[]> {
  const names = (await readTargetObjects(session)).map(({ name }) => name);
  const stored = await session.rows('SELECT FROM pg_largeobject_metadata LIMIT 1');
  return stored.length === 0 ? names : [...names, 'large objects'];
}
