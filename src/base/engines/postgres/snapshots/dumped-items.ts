import type { SnapshotItem } from '../../../core/definition-snapshot.ts';
import { textOf, textOrNull, type SqlRow } from '../../sql.ts';
import { quoteIdentifier, quoteText } from '../quote.ts';
import type { DumpedObject } from './archive.ts';
import { leftOut, madeOnDemand } from './description.ts';
import { selectCorrections } from './marks.ts';

/** Turns the dump of a database into items of a snapshot. */

export type Query = (text: string) => Promise<readonly SqlRow[]>;

/** @param notes for the extension, each with its semicolon */
export const itemOf = (source: string, role = '', notes = ''): SnapshotItem => ({
  role,
  // Any shard will do for a table that the marks make a mirrored one.
  shard: 1,
  source: `/*kluster ${notes}TimeZone=UTC;usual*/ ${source}`,
});

export const block = (statements: readonly string[], notes = ''): SnapshotItem =>
  itemOf(`DO ${quoteText(`BEGIN ${statements.join(';\n')}; END`)}`, '', notes);

const skippedKinds =
  /^(?:ENCODING|STDSTRINGS|SEARCHPATH|DATABASE.*|pg_largeobject.*|BLOB.*|LARGE OBJECTS?|SEQUENCE SET|.* DATA)$/;

/** They run nobody's code, and belong to the object that they need first. */
const attributeKinds: ReadonlySet<string> = new Set(['COMMENT', 'SECURITY LABEL', 'ACL']);

/** pg_dump makes an extension from its members, but their rows come only from its script. That of a trusted one runs as superuser in any case. */
const selectExtensions = `
  SELECT extname::text AS name, 
         CASE WHEN NOT rolsuper AND (SELECT bool_and(superuser) FROM pg_available_extension_versions WHERE name = extname)
              THEN '' ELSE rolname::text END AS owner,
         format('CREATE EXTENSION IF NOT EXISTS %I SCHEMA %s %s', extname, extnamespace::regnamespace,
                (SELECT 'VERSION ' || quote_literal(extversion) FROM pg_available_extensions WHERE name = extname AND default_version <> extversion)) AS source
    FROM pg_extension JOIN pg_authid ON pg_authid.oid = extowner`;

/**
 * USING, NULLIF, CASE and IS DISTINCT FROM cannot name the schema of their operator; without it, citext would be compared as text.
 * And PostgreSQL reads the body of a function in SQL when an index or a generated column uses it.
 */
const selectPaths = `
  SELECT address, 'SET LOCAL search_path = ' || string_agg(DISTINCT schema::regnamespace::text, ', ') || ';' AS source
    FROM (SELECT tableoid, oid, oprnamespace FROM pg_operator WHERE oprname = '='
          UNION ALL SELECT tableoid, oid, unnest(ARRAY[pronamespace, to_regnamespace('public')::oid]) FROM pg_proc
                     WHERE prolang = (SELECT oid FROM pg_language WHERE lanname = 'sql')) AS needing (class, id, schema)
    JOIN pg_depend AS used ON (refclassid, refobjid) = (class, id),
         LATERAL (SELECT classid || '.' || objid UNION SELECT refclassid || '.' || refobjid FROM pg_depend
                   WHERE (classid, objid) = (used.classid, used.objid) AND deptype IN ('a', 'i')) AS whole (address)
   WHERE NOT pg_is_other_temp_schema(schema) GROUP BY address`;

/** Whether pg_dump shows them depends on the OID of the extension. */
const selectOwnTables = `
  SELECT oid::text, pg_get_userbyid(relowner)::text AS owner, coalesce(
           (SELECT format('CREATE SEQUENCE %s AS %s INCREMENT %s MINVALUE %s MAXVALUE %s START %s CACHE %s %s', seqrelid::regclass, seqtypid::regtype,
                          seqincrement, seqmin, seqmax, seqstart, seqcache, CASE WHEN seqcycle THEN 'CYCLE' END) FROM pg_sequence WHERE seqrelid = oid),
           format('CREATE TABLE %s (%s); %s', oid::regclass, concat_ws(', ',
           (SELECT string_agg(format('%I %s %s', attname, format_type(atttypid, atttypmod), CASE WHEN attnotnull THEN 'NOT NULL' END), ', ' ORDER BY attnum)
              FROM pg_attribute WHERE attrelid = pg_class.oid AND attnum > 0),
           (SELECT string_agg(format('CONSTRAINT %I %s', conname, pg_get_constraintdef(oid)), ', ' ORDER BY oid)
              FROM pg_constraint WHERE conrelid = pg_class.oid AND contype <> 'n')),
           (SELECT string_agg(pg_get_indexdef(indexrelid), '; ') FROM pg_index
             WHERE indrelid = pg_class.oid AND indexrelid NOT IN (SELECT conindid FROM pg_constraint)))) AS source
    FROM ${madeOnDemand} ORDER BY pg_class.oid`;

const selectShards = `
  SELECT ftrelid::text AS oid, substr(one, 7) AS shard FROM pg_foreign_table, unnest(ftoptions) AS one WHERE one ~ '^shard=[0-9]+$'`;

/** The order of their OIDs decides to which index a foreign key refers, and in which order keys are checked. */
function inOriginalOrder(objects: readonly DumpedObject[]): readonly DumpedObject[] {
  const runOf = ({ kind }: DumpedObject): string => (kind === 'CONSTRAINT' ? 'INDEX' : kind);
  const runs: { readonly kind: string; readonly members: DumpedObject[] }[] = [];
  for (const object of objects) {
    const last = runs.at(-1);
    if (last?.kind === runOf(object)) last.members.push(object);
    else runs.push({ kind: runOf(object), members: [object] });
  }
  return runs.flatMap(({ kind, members }) =>
    kind === 'INDEX' || kind === 'FK CONSTRAINT' ? members.toSorted((a, b) => a.oid - b.oid) : members,
  );
}

/** For a member of an extension, pg_dump first repeats the privileges that the script has given. */
const isOnlyInitial = ({ definition }: DumpedObject): boolean =>
  definition.trimEnd().endsWith('set_record_init_privs(false);');

/** pg_dump writes no value for an empty list in the settings of a function. */
const withEmptyLists = (definition: string): string =>
  definition.replace(/^ {4}SET "\w+" TO (?=\n {4}(?:AS|SET|BEGIN|RETURN) )/gm, "$&''");

export async function dumpedItems(
  query: Query,
  dump: readonly DumpedObject[],
): Promise<readonly SnapshotItem[]> {
  const rows = await query(`WITH RECURSIVE ${leftOut} SELECT class || '.' || id AS address FROM left_out`);
  const addresses = new Set(rows.map((row) => textOf(row, 'address')));
  const extensions = new Map((await query(selectExtensions)).map((row) => [textOf(row, 'name'), row]));
  const shards = new Map(
    (await query(selectShards)).map((row) => [textOf(row, 'oid'), Number(textOrNull(row, 'shard'))]),
  );
  const isGiven = ({ address, kind, schema, name }: DumpedObject): boolean =>
    addresses.has(address) ||
    (schema === 'kluster' && kind !== 'ACL') ||
    (name === 'kluster' && (kind === 'SCHEMA' || kind === 'EXTENSION'));
  const given = new Set(dump.filter(isGiven).map(({ id }) => id));
  const wanted = dump.filter((object) => {
    const { id, kind, name, needs, definition } = object;
    if (
      skippedKinds.test(kind) ||
      given.has(id) ||
      (attributeKinds.has(kind) && name.startsWith('LARGE OBJECT'))
    )
      return false;
    if (kind === 'SHELL TYPE')
      return !dump.some((type) => given.has(type.id) && type.schema === object.schema && type.name === name);
    if (kind === 'ACL')
      return !isOnlyInitial(object) && !definition.trimEnd().endsWith('"pg_authid" TO "kluster_pooler";');
    return object.oid !== 0 || !given.has(needs[0] ?? 0);
  });
  const paths = new Map(
    (await query(selectPaths)).map((row) => [textOf(row, 'address'), textOf(row, 'source')]),
  );
  const corrections = Map.groupBy(await query(selectCorrections), (row) => textOf(row, 'address'));
  const placed = (item: SnapshotItem, oid: string): SnapshotItem => ({
    ...item,
    shard: shards.get(oid) ?? item.shard,
  });
  const defining = ({ address, kind, name, owner, oid, definition }: DumpedObject): SnapshotItem => {
    const extension = kind === 'EXTENSION' ? extensions.get(name) : undefined;
    if (extension !== undefined) return itemOf(textOf(extension, 'source'), textOf(extension, 'owner'));
    if (kind === 'SCHEMA' && name === 'public')
      return itemOf(`ALTER SCHEMA public OWNER TO ${quoteIdentifier(owner)}`);
    return placed(itemOf((paths.get(address) ?? '') + withEmptyLists(definition), owner), String(oid));
  };
  const isLate = ({ kind }: DumpedObject): boolean => attributeKinds.has(kind) || kind === 'DEFAULT ACL';
  // An owner needs them for a definition that calls a function, which ends the lent rights.
  const opensSchema = ({ kind, name }: DumpedObject): boolean =>
    kind === 'ACL' && /^(?:SCHEMA|DATABASE) /.test(name);
  const withCorrections = (object: DumpedObject): readonly SnapshotItem[] => [
    defining(object),
    ...(corrections.get(object.address) ?? []).map((row) => block([textOf(row, 'source')])),
  ];
  return [
    ...(await query(selectOwnTables)).map((row) =>
      placed(itemOf(textOf(row, 'source'), textOf(row, 'owner')), textOf(row, 'oid')),
    ),
    ...wanted.filter(({ kind }) => kind === 'SCHEMA').map(defining),
    ...wanted.filter(opensSchema).map(({ definition }) => itemOf(definition)),
    ...inOriginalOrder(wanted.filter((object) => !isLate(object) && object.kind !== 'SCHEMA')).flatMap(
      withCorrections,
    ),
    ...wanted
      .filter((object) => isLate(object) && !opensSchema(object))
      .map(({ definition }) => itemOf(definition)),
  ];
}
