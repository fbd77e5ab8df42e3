import Type from 'typebox';
import { KlusterError } from '../../../../../base/core/errors/kluster-error.ts';
import { textOf, type SqlSession } from '../../../../../base/engines/sql.ts';
import { someNames } from '../../../core/definitions.ts';
import type { ImportPlan } from '../../../core/plan.ts';
import { firstUserOid, inUserSchema, isImportName, newerColumn, typedRows } from './catalog-query.ts';

// The rows of the catalogs themselves are hashed: pg_get_viewdef and its kin take locks, and far more time.

type Fingerprint = ImportPlan['fingerprint'];

const named = (word: string, schema: string, name: string): string =>
  `'${word} ' || ${schema}::regnamespace || '.' || quote_ident(${name})`;

const inSchemas = (catalog: string, prefix: string, word: string): string =>
  `SELECT ${named(word, `${prefix}namespace`, `${prefix}name`)}, o::text FROM ${catalog} o WHERE ${inUserSchema(`${prefix}namespace`)}`;

const inDatabase = (catalog: string, name: string, word: string): string =>
  `SELECT '${word} ' || quote_ident(${name}), o::text FROM ${catalog} o
    WHERE oid >= ${String(firstUserOid)} AND NOT ${isImportName(name)}`;

/** What VACUUM, TRUNCATE, REINDEX and the import itself change is left out, such as files, replica identities and oids of indexes. */
const relations = [
  `SELECT name, (oid, relkind, relowner, relacl, relpersistence, relrowsecurity, relforcerowsecurity, relpartbound, reloftype,
                 CASE WHEN relkind = 'v' THEN reloptions END)::text FROM relation`,
  // A new type with USING can change the values and nothing else, and the log has no changes for it. It leaves a new xmin,
  // and a default with a new oid.
  `SELECT r.name, (a.attnum, a.attname, a.atttypid, a.atttypmod, a.attnotnull, a.attidentity, a.attgenerated, a.attcollation, a.attacl,
                   CASE WHEN r.relkind = 'r' AND lazy IS NULL THEN a.xmin END)::text
     FROM relation r JOIN pg_attribute a ON a.attrelid = r.oid AND a.attnum > 0
     LEFT JOIN json_array_elements_text($1) AS lazy ON lazy = a.attrelid || '.' || a.attnum`,
  'SELECT r.name, (d.oid, d.adnum)::text FROM relation r JOIN pg_attrdef d ON d.adrelid = r.oid',
  'SELECT r.name, (h.inhparent, h.xmin)::text FROM relation r JOIN pg_inherits h ON h.inhrelid = r.oid',
  'SELECT r.name, s::text FROM relation r JOIN pg_sequence s ON s.seqrelid = r.oid',
  'SELECT r.name, o::text FROM relation r JOIN pg_rewrite o ON o.ev_class = r.oid',
  `SELECT 'policy ' || quote_ident(o.polname) || ' on ' || r.oid::regclass, o::text FROM relation r JOIN pg_policy o ON o.polrelid = r.oid`,
  `SELECT 'index ' || i.indexrelid::regclass, (i.indrelid, i.indisunique, i.indkey, i.indclass, i.indoption,
          regexp_replace(concat(i.indexprs, i.indpred), ':location -?[0-9]+', '', 'g'))::text
     FROM relation r JOIN pg_index i ON i.indrelid = r.oid
    WHERE i.indisvalid AND i.indexrelid::regclass::text !~ '[.]kluster_import_'`,
  `SELECT 'trigger ' || quote_ident(t.tgname) || ' on ' || r.oid::regclass, (t.tgfoid, t.tgtype, t.tgenabled, t.tgattr, t.tgargs, t.tgqual)::text
     FROM relation r JOIN pg_trigger t ON t.tgrelid = r.oid WHERE NOT t.tgisinternal AND NOT ${isImportName('t.tgname')}`,
  `SELECT 'constraint ' || quote_ident(conname) || ' on ' || CASE conrelid WHEN 0 THEN contypid::regtype::text ELSE conrelid::regclass::text END,
          (contype, condeferrable, condeferred, convalidated, confrelid, confupdtype, confdeltype, confmatchtype, conkey, confkey, conbin)::text
     FROM pg_constraint WHERE ${inUserSchema('connamespace')} AND (conrelid = 0 OR conrelid IN (SELECT oid FROM relation))
      AND NOT ${isImportName('conname')}`,
];

/** Since PostgreSQL 16, CREATE ROLE gives its user a membership that does not. */
const givesPrivileges = `coalesce(${newerColumn('m', 'inherit_option')}::bool OR ${newerColumn('m', 'set_option')}::bool, true)`;

const others = [
  `SELECT 'schema ' || quote_ident(nspname), o::text FROM pg_namespace o WHERE ${inUserSchema('oid')}`,
  `${inSchemas('pg_proc', 'pro', 'function')} AND NOT ${isImportName('proname')}`,
  `${inSchemas('pg_type', 'typ', 'type')} AND typcategory NOT IN ('A', 'C')`,
  `SELECT 'type ' || enumtypid::regtype, o::text FROM pg_enum o JOIN pg_type t ON t.oid = enumtypid WHERE ${inUserSchema('typnamespace')}`,
  inSchemas('pg_collation', 'coll', 'collation'),
  inSchemas('pg_operator', 'opr', 'operator'),
  inSchemas('pg_opclass', 'opc', 'operator class'),
  inSchemas('pg_opfamily', 'opf', 'operator family'),
  inSchemas('pg_conversion', 'con', 'conversion'),
  inSchemas('pg_statistic_ext', 'stx', 'statistics object'),
  inSchemas('pg_ts_dict', 'dict', 'text search dictionary'),
  inSchemas('pg_ts_config', 'cfg', 'text search configuration'),
  `SELECT 'text search configuration ' || mapcfg::regconfig, o::text FROM pg_ts_config_map o WHERE mapcfg >= ${String(firstUserOid)}`,
  inDatabase('pg_extension', 'extname', 'extension'),
  inDatabase('pg_event_trigger', 'evtname', 'event trigger'),
  inDatabase('pg_foreign_server', 'srvname', 'server'),
  inDatabase('pg_language', 'lanname', 'language'),
  `SELECT format('cast (%s AS %s)', castsource::regtype, casttarget::regtype), o::text FROM pg_cast o WHERE oid >= ${String(firstUserOid)}`,
  `SELECT 'default privileges of ' || defaclrole::regrole, o::text FROM pg_default_acl o`,
  `SELECT 'comment on ' || r.name, (d.objsubid, d.description)::text
     FROM relation r JOIN pg_description d ON d.objoid = r.oid AND d.classoid = 'pg_class'::regclass`,
  `SELECT 'the database', (datdba, datacl)::text FROM pg_database WHERE datname = current_database()`,
  `SELECT 'settings of the database', (setrole, setconfig)::text FROM pg_db_role_setting
    WHERE setdatabase = (SELECT oid FROM pg_database WHERE datname = current_database())`,
  `SELECT 'role ' || rolname, (rolinherit, rolcanlogin, rolbypassrls, rolcreatedb, rolcreaterole, rolconfig,
            ARRAY(SELECT DISTINCT (roleid, member) FROM pg_auth_members m WHERE r.oid IN (roleid, member) AND ${givesPrivileges} ORDER BY 1))::text
     FROM pg_roles r WHERE rolname IN (SELECT json_array_elements_text($2))`,
];

const isWatched = 'name NOT IN (SELECT json_array_elements_text($3))';

const objects = `
  WITH relation AS MATERIALIZED (
    SELECT * FROM pg_class, concat(CASE relkind WHEN 'S' THEN 'sequence ' WHEN 'v' THEN 'view ' WHEN 'm' THEN 'materialized view '
                                                WHEN 'c' THEN 'type ' ELSE 'table ' END, oid::regclass) AS name
     WHERE relkind NOT IN ('i', 'I', 't') AND ${inUserSchema('relnamespace')} AND NOT ${isImportName('relname')} AND ${isWatched})
  SELECT name, sum(hashtextextended(content COLLATE "C", 0))::text AS digest
    FROM (${[...relations, ...others].join(' UNION ALL ')}) AS part (name, content) WHERE ${isWatched} GROUP BY name`;

const whole = `sum(hashtextextended((name || ' ' || digest) COLLATE "C", 0))::text`;

const Texts = Type.Array(Type.String());
const Digest = Type.Object({ digest: Type.String() });
const Digests = Type.Object({ digest: Type.String(), objects: Type.Record(Type.String(), Type.String()) });

/** Roles belong to the whole server. Those count that this database names, and the members of these. */
const subjects = `
  SELECT ARRAY(SELECT attrelid || '.' || attnum FROM pg_attribute WHERE atthasmissing AND atthasdef) AS "lazyColumns",
         ARRAY(WITH RECURSIVE used (oid) AS (
                 SELECT refobjid FROM pg_shdepend, pg_database d
                  WHERE d.datname = current_database() AND d.oid IN (dbid, objid) AND refclassid = 'pg_authid'::regclass
                 UNION SELECT member FROM used JOIN pg_auth_members ON roleid = used.oid)
               SELECT rolname::text FROM used JOIN pg_roles USING (oid) WHERE NOT ${isImportName('rolname')}) AS roles`;

const rolePrefix = 'role ';

function parametersOf(fingerprint: Fingerprint): readonly string[] {
  const roles = Object.keys(fingerprint.objects).filter((name) => name.startsWith(rolePrefix));
  return [
    fingerprint.lazyColumns,
    roles.map((name) => name.slice(rolePrefix.length)),
    fingerprint.ignored ?? [],
  ].map((list) => JSON.stringify(list));
}

async function readDigests(
  source: SqlSession,
  parameters: readonly string[],
): Promise<Pick<Fingerprint, 'digest' | 'objects'>> {
  const query = `SELECT ${whole} AS digest, json_object_agg(name, digest) AS objects FROM (${objects}) AS object`;
  // The names of the objects depend on the search path.
  const [path = {}] = await source.rows("SELECT current_setting('search_path') AS path");
  await source.query("SET search_path = ''");
  const [row = { digest: '', objects: {} }] = await typedRows(source, Digests, query, parameters);
  await source.rows("SELECT set_config('search_path', $1, false)", [textOf(path, 'path')]);
  return row;
}

/** `ignored`: the names of objects that may change. */
export async function readFingerprint(
  source: SqlSession,
  ignored: readonly string[] = [],
): Promise<Fingerprint> {
  const [row] = await typedRows(source, Type.Object({ lazyColumns: Texts, roles: Texts }), subjects);
  const { lazyColumns = [], roles = [] } = row ?? {};
  return {
    ...(await readDigests(
      source,
      [lazyColumns, roles, ignored].map((list) => JSON.stringify(list)),
    )),
    lazyColumns,
    ignored: [...ignored],
  };
}

/** What has changed since the fingerprint was read, in words. If nothing has, and the search path is empty, this is one query without locks. */
export async function changedDefinitions(
  source: SqlSession,
  fingerprint: Fingerprint,
): Promise<readonly string[]> {
  const parameters = parametersOf(fingerprint);
  const [now] = await typedRows(
    source,
    Digest,
    `SELECT ${whole} AS digest FROM (${objects}) AS object`,
    parameters,
  );
  if (now?.digest === fingerprint.digest) return [];
  const before = new Map(Object.entries(fingerprint.objects));
  const after = new Map(Object.entries((await readDigests(source, parameters)).objects));
  const verb = (name: string): string => {
    if (!before.has(name)) return 'created';
    return after.has(name) ? 'changed' : 'dropped or renamed';
  };
  const isTable = (name: string): number => Number(name.startsWith('table '));
  return [...new Set([...before.keys(), ...after.keys()])]
    .filter((name) => before.get(name) !== after.get(name))
    .toSorted((one, other) => isTable(other) - isTable(one) || one.localeCompare(other))
    .map((name) => `${name} (${verb(name)})`);
}

/** @throws KlusterError import_source_changed */
export async function requireSameDefinitions(source: SqlSession, fingerprint: Fingerprint): Promise<void> {
  const changes = await changedDefinitions(source, fingerprint);
  if (changes.length === 0) return;
  throw new KlusterError(
    'import_source_changed',
    `DDL on the source has changed definitions: ${someNames(changes)}`,
  );
}
