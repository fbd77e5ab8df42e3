import { selectLocale } from '../databases.ts';
import { quoteText } from '../quote.ts';

/**
 * Describes the definitions of a database in lines that are equal on all compute nodes. They have no OIDs, and nothing else that
 * depends on the way by which a node has come to its definitions.
 */

/** The manager makes them on each node, when the node needs them. */
export const ownRoles = `'^kluster_(agent|management|pooler|xpanel|load_[0-9a-f]+)$'`;

/** The extension lets sessions with this name yield to applications (`compute/src/definitions/log/ddl_snapshot.c`). */
export const readerName = 'kluster definitions';

/** They decide how PostgreSQL writes definitions. */
export const describingSettings = {
  search_path: 'pg_catalog, pg_temp',
  timezone: 'UTC',
  lc_monetary: 'C',
  jit: 'off',
  'kluster.show_foreign_tables': 'on',
};

/** What the extension notes in `pg_depend AS d`: keys of the compute nodes and their awaited indexes, shards that nobody has named, generated partitions. */
export const isMark = `(d.classid = 'pg_constraint'::regclass AND d.refclassid IN ('pg_foreign_server'::regclass, 'pg_foreign_data_wrapper'::regclass)
  OR d.classid = 'pg_constraint'::regclass AND d.refclassid = 'pg_class'::regclass AND d.refobjsubid = 0 AND d.deptype = 'n'
     AND EXISTS (SELECT FROM pg_constraint AS key WHERE key.oid = d.objid AND key.contype = 'f' AND d.refobjid IN (key.conrelid, key.confrelid))
  OR d.classid = 'pg_class'::regclass AND d.refclassid = 'pg_foreign_data_wrapper'::regclass
  OR d.classid = 'pg_class'::regclass AND d.refclassid = d.classid AND d.deptype = 'a'
     AND EXISTS (SELECT FROM pg_inherits WHERE inhrelid = d.objid AND inhparent = d.refobjid))`;

/** Members of Kluster's extension that DDL has made when they were needed, such as the tables of large objects. */
export const madeOnDemand = `pg_class WHERE relnamespace = 'kluster'::regnamespace AND relkind IN ('f', 'S')`;

/** By the text of an expression, PostgreSQL may come to an equal one with other parentheses, casts and labels. */
const plain = (text: string): string =>
  String.raw`regexp_replace(${text}, '::("?[a-z0-9]+"?( varying| precision|(\(\d\))? with(out)? time zone)?)(\[\])?| AS ("[^"]*"|\w+)|[()\s"]', '', 'g')`;
const sorted = (array: string): string => `ARRAY(SELECT unnest(${array}) ORDER BY 1)`;
const named = (catalog: string, id: string): string => `(pg_identify_object(${catalog}, ${id}, 0)).identity`;
const regclass = (name: string): string => `'${name}'::regclass`;

interface Catalog {
  /** Columns that are equal in all versions of PostgreSQL. */
  readonly common?: string;
  readonly detail?: string;
  readonly where?: string;
  /** The column with the privileges, the kind of their default, and the column with the owner. */
  readonly rights?: readonly [string, string, string];
}

/** The OID of the schema that initdb names `public`. */
export const publicSchema = '2200';

const isHome = "current_database() = 'postgres'";
const needs = `ARRAY(SELECT DISTINCT ${named('refclassid', 'refobjid')} COLLATE "C" FROM pg_depend WHERE (classid, objid) = (o.tableoid, o.oid) ORDER BY 1)`;

const catalogs: Readonly<Record<string, Catalog>> = {
  pg_namespace: { where: "nspname !~ '^pg_'", rights: ['nspacl', "'n'", 'nspowner'] },
  pg_class: {
    where: `relkind <> 't' AND relnamespace <> 'pg_toast'::regnamespace
            AND (relkind <> 'i' OR (SELECT indisvalid FROM pg_index WHERE indexrelid = o.oid))`,
    common: `relkind, relpersistence, relrowsecurity, relforcerowsecurity, reloftype::regtype,
      ARRAY(SELECT inhparent::regclass FROM pg_inherits WHERE inhrelid = o.oid ORDER BY inhseqno),
      (SELECT row(indisvalid, indisreplident, indisclustered, indimmediate) FROM pg_index WHERE indexrelid = o.oid),
      (SELECT row(seqtypid, seqcache, seqstart, seqincrement, seqmax, seqmin, seqcycle) FROM pg_sequence WHERE seqrelid = o.oid),
      CASE WHEN relkind = 'S' THEN ARRAY(SELECT concat(refobjid::regclass, refobjsubid, deptype) FROM pg_depend
                                          WHERE (classid, objid, refclassid) = (o.tableoid, o.oid, o.tableoid)) END,
      ARRAY(SELECT CASE WHEN relkind IN ('i', 'I') THEN attfdwoptions::text ELSE
              row(attnum, attname, format_type(atttypid, atttypmod), attcollation::regcollation, attnotnull, CASE WHEN NOT relispartition THEN attidentity END, attgenerated,
                  attislocal, attinhcount, ${sorted('attfdwoptions')})::text END
              FROM pg_attribute WHERE attrelid = o.oid AND attnum > 0 AND NOT attisdropped ORDER BY attnum)`,
    detail: `CASE WHEN relkind IN ('i', 'I') THEN pg_get_indexdef(oid) WHEN relkind = 'p' THEN pg_get_partkeydef(oid)
                  WHEN relkind IN ('v', 'm') THEN pg_get_viewdef(oid) END, pg_get_expr(relpartbound, 0), relreplident,
      CASE WHEN relkind IN ('i', 'I') THEN ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = o.oid ORDER BY attnum) END,
             ARRAY(SELECT one FROM unnest(reloptions) AS one WHERE one !~ '^shard=' ORDER BY 1)`,
    rights: ['relacl', `(CASE relkind WHEN 'S' THEN 's' ELSE 'r' END)::"char"`, 'relowner'],
  },
  // With its table, each default takes time in the square of the number of columns.
  pg_attrdef: { detail: "pg_get_expr(adbin, CASE WHEN adbin::text LIKE '%{VAR %' THEN adrelid ELSE 0 END)" },
  pg_constraint: {
    where: "contype <> 'n'",
    common: `contype, condeferrable, condeferred, convalidated, conparentid <> 0, CASE WHEN contype = 'f' THEN conindid::regclass END`,
    detail: 'pg_get_constraintdef(oid)',
  },
  pg_proc: {
    where: "NOT EXISTS (SELECT FROM pg_depend WHERE (classid, objid, deptype) = (o.tableoid, o.oid, 'i'))",
    common: 'prokind, prosecdef, provolatile, proisstrict, prorettype::regtype, md5(prosrc)',
    detail: `pg_get_function_arguments(oid), pg_get_function_sqlbody(oid), proparallel, proleakproof, procost, prorows,
             ARRAY(SELECT translate(one, '" ', '') FROM unnest(proconfig) AS one WHERE one !~ '^kluster.default_shard='),
             (SELECT row(aggtransfn, aggfinalfn, agginitval) FROM pg_aggregate WHERE aggfnoid = o.oid)`,
    rights: ['proacl', "'f'", 'proowner'],
  },
  pg_type: {
    where: `(NOT EXISTS (SELECT FROM pg_depend WHERE (classid, objid, deptype) = (o.tableoid, o.oid, 'i'))
      OR typtype = 'c' AND ${sorted('typacl::text[]')} <> ${sorted("acldefault('T', typowner)::text[]")} AND typacl IS NOT NULL)`,
    common: `typtype, typnotnull, format_type(typbasetype, typtypmod),
             ARRAY(SELECT row(enumlabel, enumsortorder, stored) FROM pg_enum LEFT JOIN kluster.enum_labels ON value = pg_enum.oid
                    WHERE enumtypid = o.oid ORDER BY enumsortorder)`,
    detail: 'pg_get_expr(typdefaultbin, 0)',
    rights: ['typacl', "'T'", 'typowner'],
  },
  pg_trigger: { where: 'NOT tgisinternal', common: 'tgenabled', detail: 'pg_get_triggerdef(oid)' },
  pg_rewrite: { common: 'ev_enabled', detail: "CASE WHEN ev_type <> '1' THEN pg_get_ruledef(oid) END" },
  pg_policy: {
    common: `polcmd, polpermissive, ARRAY(SELECT DISTINCT unnest(polroles)::regrole::text COLLATE "C" ORDER BY 1)`,
    detail: 'pg_get_expr(polqual, polrelid), pg_get_expr(polwithcheck, polrelid)',
  },
  pg_statistic_ext: {
    where: "(SELECT relpersistence FROM pg_class WHERE oid = stxrelid) <> 't'",
    detail: 'pg_get_statisticsobjdef(oid)',
  },
  pg_event_trigger: { common: 'evtevent, evtenabled, evttags, evtfoid::regproc' },
  pg_extension: {
    common: 'extnamespace::regnamespace',
    detail: `extversion, (SELECT count(*) FROM pg_depend WHERE (refclassid, refobjid, deptype) = (o.tableoid, o.oid, 'e'))`,
    where: "extname <> 'kluster'",
  },
  pg_operator: {
    where: 'oprcode <> 0',
    common: 'oprcode::regprocedure',
    detail: 'oprrest, oprjoin, oprcanhash, oprcanmerge',
  },
  pg_cast: { common: 'castfunc::regprocedure, castcontext' },
  pg_collation: { common: 'collprovider, collisdeterministic' },
  pg_conversion: { detail: needs },
  pg_opclass: { detail: needs },
  pg_opfamily: {
    detail:
      '(SELECT count(*) FROM pg_amop WHERE amopfamily = o.oid), (SELECT count(*) FROM pg_amproc WHERE amprocfamily = o.oid)',
  },
  pg_am: { common: 'amhandler' },
  pg_language: { common: 'lanpltrusted', rights: ['lanacl', "'l'", 'lanowner'] },
  pg_transform: {},
  pg_ts_config: {
    common:
      'ARRAY(SELECT concat(maptokentype, mapdict::regdictionary) FROM pg_ts_config_map WHERE mapcfg = o.oid ORDER BY maptokentype, mapseqno)',
  },
  pg_ts_dict: { detail: 'dictinitoption' },
  pg_ts_parser: {},
  pg_ts_template: {},
  pg_foreign_data_wrapper: { common: sorted('fdwoptions'), rights: ['fdwacl', "'F'", 'fdwowner'] },
  pg_foreign_server: { common: sorted('srvoptions'), rights: ['srvacl', "'S'", 'srvowner'] },
  pg_user_mapping: { common: `md5(${sorted('umoptions')}::text)` },
  pg_default_acl: { detail: sorted('defaclacl::text[] COLLATE "C"') },
  pg_database: {
    where: isHome,
    common: `datcollate, datctype, datistemplate, datallowconn, datconnlimit,
             (SELECT provider || ' ' || name || concat(' ' || rules) FROM (${selectLocale('o')}) AS locale)`,
    rights: ['datacl', "'d'", 'datdba'],
  },
};

export const describedCatalogs: readonly string[] = Object.keys(catalogs);

/** A condition for the row `o` of this catalog. */
type Choice = (catalog: string) => string;

const selectObjects = (isChosen: Choice): string =>
  Object.entries(catalogs)
    .map(
      ([name, { common = "''", detail = "''", where = 'true', rights }]) => `
      SELECT o.tableoid, o.oid, concat_ws(' ', ${common}), concat_ws(' ', ${detail}),
             ${rights === undefined ? 'NULL::aclitem[]' : `coalesce(${rights[0]}, acldefault(${rights[1]}, ${rights[2]}))`}
        FROM ${name} AS o WHERE ${isChosen(name)} AND ${where}`,
    )
    .join(' UNION ALL');

const isOfUsers: Choice = (catalog) => {
  const isPredefined =
    { pg_namespace: `o.oid = ${publicSchema}`, pg_database: "datname = 'postgres'" }[catalog] ?? 'false';
  return `(o.oid >= 16384 OR ${isPredefined}) AND (o.tableoid, o.oid) NOT IN (TABLE left_out)`;
};

/**
 * A query named `left_out`: temporary objects, and those that the script of an extension makes, with their parts. The triggers and
 * policies of an extension's table may be a user's.
 */
export const leftOut = `left_out (class, id) AS (
  SELECT classid, objid FROM pg_depend
   WHERE deptype = 'e' AND (classid, objid) NOT IN (
           SELECT ${regclass('pg_class')}::oid, oid FROM ${madeOnDemand})
         AND NOT EXISTS (SELECT FROM pg_depend AS whole WHERE (whole.classid, whole.objid, whole.deptype) = (pg_depend.classid, pg_depend.objid, 'i'))
      OR refclassid = ${regclass('pg_namespace')} AND refobjid IN (SELECT oid FROM pg_namespace WHERE nspname ~ '^pg_(toast_)?temp_')
  UNION
  SELECT classid, objid FROM left_out, LATERAL (SELECT * FROM pg_depend WHERE (refclassid, refobjid) = (class, id) OFFSET 0) AS part
   WHERE deptype IN ('a', 'i') AND classid <> ${regclass('pg_default_acl')}
     AND (classid NOT IN (${regclass('pg_policy')}, ${regclass('pg_trigger')})
          OR (SELECT relpersistence = 't' OR relnamespace IN ('pg_catalog'::regnamespace, 'kluster'::regnamespace) FROM pg_class WHERE oid = id)))`;

/** MAINTAIN exists since PostgreSQL 17. */
const privileges = (object: string, from: string): string => `
  SELECT format('privileges of %s on %s', coalesce(rolname, 'PUBLIC'), ${object}), rolname,
         string_agg(concat(privilege_type, is_grantable, grantor::regrole), ',' ORDER BY privilege_type COLLATE "C", grantor::regrole::text COLLATE "C"), '', ''
    FROM ${from} LEFT JOIN pg_authid ON pg_authid.oid = grantee WHERE privilege_type <> 'MAINTAIN' GROUP BY 1, 2`;

/**
 * - `name`, and the `role` that the line is about, if any
 * - `common`: equal in all versions of PostgreSQL
 * - `detail`: equal in one version
 * - `own`: equal within one cluster, whereas a restore changes it
 *
 * @param queries for WITH, which `isChosen` may use
 * @param more further lines
 */
export const selectLines = (queries: string, isChosen: Choice, more: string): string => `
  WITH RECURSIVE ${queries},
  found (class, id, common, detail, rights) AS (${selectObjects(isChosen)}),
  objects AS (SELECT type || ' ' || identity AS name, found.* FROM found, pg_identify_object(class, id, 0)),
  lines (name, role, common, detail, own) AS (
    SELECT name, NULL::name, concat_ws(' ', common,
             ARRAY(SELECT DISTINCT refobjid::regoperator::text COLLATE "C" FROM pg_depend
                    WHERE (classid, objid, refclassid) = (class, id, ${regclass('pg_operator')}) ORDER BY 1),
             (SELECT refobjid::regrole FROM pg_shdepend WHERE (classid, objid, deptype) = (class, id, 'o')
                 AND dbid IN (0, (SELECT oid FROM pg_database WHERE datname = current_database())) LIMIT 1),
             ARRAY(SELECT refclassid FROM pg_depend AS d WHERE (classid, objid) = (class, id) AND ${isMark}
                      AND (classid, refclassid) <> (${regclass('pg_class')}, ${regclass('pg_foreign_data_wrapper')}) ORDER BY 1)),
           concat(${plain('detail')}, ARRAY(SELECT row(objsubid, description) FROM pg_description WHERE (classoid, objoid) = (class, id) ORDER BY objsubid)),
           CASE WHEN class = ${regclass('pg_class')} THEN concat(
             (SELECT ${sorted('ftoptions')} FROM pg_foreign_table WHERE ftrelid = objects.id),
             (SELECT one FROM pg_class, unnest(reloptions) AS one WHERE oid = objects.id AND one ~ '^shard='),
             (SELECT sequences.id FROM kluster.sequences WHERE relid = objects.id),
             (SELECT content FROM kluster.view_contents WHERE relid = objects.id)) ELSE '' END
      FROM objects
    UNION ALL ${privileges('name', "objects CROSS JOIN aclexplode(nullif(rights, '{}'))")}
    UNION ALL ${privileges(
      "format('column %I of %s', attname, name)",
      `objects JOIN pg_attribute ON class = ${regclass('pg_class')} AND attrelid = id AND NOT attisdropped CROSS JOIN aclexplode(attacl)`,
    )}
    UNION ALL ${more})
  SELECT * FROM lines WHERE role IS NULL OR role !~ ${ownRoles}`;

const selectGlobals = (application: string): string => `
    ${privileges("'parameter ' || parname", `pg_parameter_acl JOIN aclexplode(paracl) ON ${isHome}`)}
    UNION ALL
    SELECT 'the gate for writes', NULL, '', '', ${sorted('srvoptions')}::text FROM pg_foreign_server WHERE srvname = 'kluster'
    UNION ALL
    SELECT format('role %I', rolname), rolname,
           row(rolsuper, rolinherit, rolcreaterole, rolcreatedb, rolcanlogin, rolreplication, rolbypassrls, rolconnlimit, rolvaliduntil,
               ARRAY(SELECT concat(roleid::regrole, bool_or(admin_option)) FROM pg_auth_members WHERE member = pg_authid.oid GROUP BY roleid ORDER BY 1))::text,
           '', CASE WHEN rolname <> (SELECT rolname FROM pg_authid WHERE rolname = ${quoteText(application)}) THEN concat(md5(rolpassword)) ELSE '' END
      FROM pg_authid WHERE ${isHome} AND oid >= 16384
    UNION ALL
    SELECT format('settings of %s in %s', coalesce(rolname, 'all roles'), coalesce(datname, 'all databases')), rolname, '', '',
           ARRAY(SELECT translate(unnest(setconfig), '" ', '') ORDER BY 1)::text
      FROM pg_db_role_setting LEFT JOIN pg_authid ON pg_authid.oid = setrole LEFT JOIN pg_database ON pg_database.oid = setdatabase
     WHERE ${isHome}`;

/** @param application the role whose password the manager sets on each node, each time with another salt */
export const selectDescription = (application: string): string =>
  selectLines(leftOut, isOfUsers, selectGlobals(application));

/** Lines with short digests, which show no users' values. PostgreSQL's versions quote other names. */
export const selectDigests = (lines: string): string => `
  SELECT replace(name, '"', '') AS name, role::text, left(md5(translate(common, E'"\\\\', '')), 12) AS common,
         left(md5(detail), 12) AS detail, left(md5(own), 12) AS own
    FROM (${lines}) AS lines`;
