import { type SnapshotItem, proofNotes } from '../../../core/definition-snapshot.ts';
import { textOf } from '../../sql.ts';
import { quoteText } from '../quote.ts';
import {
  describedCatalogs,
  describingSettings,
  selectDescription,
  selectDigests,
  selectLines,
} from './description.ts';
import { type Query, block } from './dumped-items.ts';

/** The item of a snapshot that fails unless a database has got all that its source has, also what no dump shows. */

/** Is `on` in a trial. The log that the snapshot replaces is then deleted, so the proof excuses no difference. */
export const strictSetting = 'kluster_proof.strict';
const isStrict = `current_setting('${strictSetting}', true) IS NOT DISTINCT FROM 'on'`;

const version = "current_setting('server_version_num')::int";

const failure = (name: string): string =>
  `RAISE object_not_in_prerequisite_state USING MESSAGE = 'the snapshot does not give the same ' || ${name}`;

/** PL/pgSQL. Only a restored cluster has another role, its own for applications. */
async function sameLines(query: Query, lines: string): Promise<string> {
  const [wanted = {}] = await query(`
    SELECT coalesce(json_agg(json_build_array(name, common, detail, own)), '[]')::text AS lines, ${version}::text AS version,
           (SELECT array_agg(rolname)::text FROM pg_authid) AS roles FROM (${selectDigests(lines)}) AS lines`);
  const given = (name: string): string => quoteText(textOf(wanted, name));
  const rest = (detail: string, own: string): string =>
    `CASE WHEN ${isStrict} THEN concat(${detail}, ${own}) WHEN ${version} = ${given('version')} THEN ${detail} ELSE '' END AS rest`;
  return `DECLARE differing text := (
      SELECT min(name) FROM (SELECT line ->> 0 AS name, line ->> 1 AS common, ${rest('line ->> 2', 'line ->> 3')}, true AS is_wanted
                               FROM json_array_elements(${given('lines')}) AS line) AS wanted
        FULL JOIN (SELECT name, common, ${rest('detail', 'own')}, true AS is_made FROM (${selectDigests(lines)}) AS lines
                    WHERE role IS NULL OR role = ANY (${given('roles')})) AS made USING (name, common, rest)
       WHERE is_wanted IS NULL OR is_made IS NULL);
    BEGIN IF differing IS NOT NULL THEN ${failure('differing')}; END IF; END`;
}

/** initdb makes PL/pgSQL last. Kluster's objects follow, and have low OIDs too unless an update has made them. */
const lastBuiltIn = "(SELECT oid FROM pg_language WHERE lanname = 'plpgsql')";

/** The rows that belong to an object: their catalog, and the class and the OID of the object. */
const rowsOfObjects: readonly (readonly [string, string, string])[] = [
  ...describedCatalogs.map((catalog) => [catalog, 'tableoid', 'oid'] as const),
  ['pg_attribute', "'pg_class'::regclass", 'attrelid'],
  ['pg_rewrite', "'pg_class'::regclass", 'ev_class'],
  ['pg_ts_config_map', "'pg_ts_config'::regclass", 'mapcfg'],
  ['pg_amop', "'pg_opfamily'::regclass", 'amopfamily'],
  ['pg_amproc', "'pg_opfamily'::regclass", 'amprocfamily'],
  ['pg_description', 'classoid', 'objoid'],
];

/**
 * Built-in objects with rows that are younger than those of initdb. The others may differ between minor versions.
 * Kluster's script changes the functions that it supports.
 */
const selectChanged = `
  SELECT coalesce(json_agg(address), '[]')::text AS addresses FROM (
    SELECT class, id FROM (${rowsOfObjects
      .map(
        ([catalog, of, id]) => `SELECT ${of}::oid, ${id}, xmin FROM ${catalog} WHERE ${id} <= ${lastBuiltIn}`,
      )
      .join(' UNION ALL ')}) AS parts (class, id, made)
     WHERE made::text::bigint > (SELECT min(xmin::text::bigint) FROM pg_depend WHERE deptype = 'e' AND objid = ${lastBuiltIn})
    EXCEPT SELECT tableoid, oid FROM pg_proc WHERE prosupport::oid > ${lastBuiltIn}) AS changed,
    pg_identify_object_as_address(class, id, 0) AS address
   WHERE type <> 'toast table' AND class <> 'pg_database'::regclass`;

/** They show what was dropped from built-in objects, or added. Collations come from the operating system. */
const selectCounts = [
  ...rowsOfObjects.filter(
    ([catalog]) => !/^pg_(?:collation|description|attribute|database|namespace)$/.test(catalog),
  ),
  ['pg_auth_members', '', 'greatest(roleid, member)'] as const,
]
  .map(
    ([catalog, , id]) =>
      `SELECT 'built-in rows of ${catalog} by ${id}', NULL, count(*)::text, '', '' FROM ${catalog} WHERE ${id} <= ${lastBuiltIn}`,
  )
  .join(' UNION ALL ');

/** PL/pgSQL for built-in objects and the members of extensions. Another major version has others. */
async function sameGivenObjects(query: Query): Promise<string> {
  const [row = {}] = await query(
    `SELECT *, (${version} / 10000)::text AS major FROM (${selectChanged}) AS changed`,
  );
  const chosen = `members (class, id) AS (
      SELECT classid, objid FROM pg_depend JOIN pg_extension ON oid = refobjid WHERE deptype = 'e' AND oid >= 16384 AND extname <> 'kluster'
      UNION
      SELECT classid, objid FROM members, LATERAL (SELECT * FROM pg_depend WHERE (refclassid, refobjid) = (class, id) OFFSET 0) AS part
       WHERE deptype IN ('a', 'i')),
    chosen AS (TABLE members UNION SELECT classid, objid
      FROM json_to_recordset(${quoteText(textOf(row, 'addresses'))}) AS changed (type text, object_names text[], object_args text[]),
           pg_get_object_address(type, object_names, object_args))`;
  const lines = selectLines(
    chosen,
    (catalog) => `o.oid = ANY (ARRAY(SELECT id FROM chosen WHERE class = '${catalog}'::regclass))`,
    selectCounts,
  );
  return `IF ${isStrict} OR ${version} / 10000 = ${quoteText(textOf(row, 'major'))} THEN ${await sameLines(query, lines)}; END IF`;
}

/**
 * The shards have the rows of a materialized view as the text of its last refresh. That of users' types and of object names may mean
 * something else since. A view stays empty if a later entry of the log has replaced its rows.
 */
const selectViewChecks = `
  SELECT format($$IF kluster.view_digest(%1$L) <> %2$L THEN ${failure("'rows of ' || %1$L")}; END IF$$,
                relid::regclass, kluster.view_digest(relid)) AS source
    FROM kluster.view_contents WHERE EXISTS (SELECT FROM pg_attribute
      WHERE attrelid = relid AND attnum > 0 AND (atttypid >= 16384 OR atttypid::regtype::text ~ '^(reg|aclitem|oid$)'))`;

/** A node that loads such a snapshot is as little a proof of what the log says as its source. */
const markAsChanged =
  "INSERT INTO kluster.ddl_progress VALUES ('local', 2) ON CONFLICT (scope) DO UPDATE SET op_id = 2";

export async function proofOf(query: Query, application: string): Promise<SnapshotItem> {
  await query('SET quote_all_identifiers = off');
  const changes = await query("SELECT FROM kluster.ddl_progress WHERE scope = 'local' AND op_id > 1");
  return block(
    [
      ...Object.entries(describingSettings).map(
        ([name, value]) => `PERFORM set_config(${quoteText(name)}, ${quoteText(value)}, true)`,
      ),
      await sameLines(query, selectDescription(application)),
      await sameGivenObjects(query),
      ...(await query(selectViewChecks)).map((row) => textOf(row, 'source')),
      ...changes.map(() => markAsChanged),
    ],
    changes.length > 0 ? proofNotes.byHand : proofNotes.plain,
  );
}
