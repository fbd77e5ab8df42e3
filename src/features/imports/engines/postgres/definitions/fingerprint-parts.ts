import assert from 'node:assert/strict';
import { quoteIdentifier } from '../../../../../base/engines/postgres/quote.ts';
import { firstUserOid, inUserSchema, isImportName, newerColumn } from './catalog-query.ts';

// The rows of the catalogs themselves are hashed: pg_get_viewdef and its kin take locks, and far more time.
//
// An object counts with its whole row and its comments. A column is left out only by its name, if maintenance or the import
// changes it. So a column that nobody has thought of causes a needless revision, and no silent difference.

/** A query for the name of each object, its catalog, its oid, and a text that changes with it. It can use `relation`. */
export type Part = string;

/** The rows `o` of a catalog. */
const objectsOf = (catalog: string, name: string, rest: string, content = 'o::text'): Part =>
  `SELECT ${name}, '${catalog}'::regclass, o.oid, ${content} FROM ${catalog} o ${rest}`;

/** For further rows of an object, which have no comments of their own. */
export const detail = (name: string, content: string, from: string): Part =>
  `SELECT ${name}, NULL::regclass, NULL::oid, (${content})::text FROM ${from}`;

/** The columns of each catalog in this version of PostgreSQL. */
type Columns = ReadonlyMap<string, readonly string[]>;

export const catalogColumns = `
  SELECT relname::text AS catalog, array_agg(attname::text ORDER BY attnum) AS columns
    FROM pg_class c JOIN pg_attribute ON attrelid = c.oid AND attnum > 0
   WHERE relnamespace = 'pg_catalog'::regnamespace
     AND relname IN ('pg_class', 'pg_index', 'pg_trigger', 'pg_constraint', 'pg_roles', 'pg_auth_members') GROUP BY relname`;

/** The text of a row of a catalog, without the columns that `omitted` lists with commas. to_jsonb is several times slower. */
type RowText = (catalog: string, row: string, omitted: string) => string;

const rowText =
  (columns: Columns): RowText =>
  (catalog, row, omitted) => {
    const names = new Set(omitted.split(/,\s*/u));
    const all = columns.get(catalog);
    assert(all !== undefined, catalog);
    const kept = all.filter((name) => !names.has(name)).map((name) => `${row}.${quoteIdentifier(name)}`);
    return `ROW(${kept.join(', ')})::text`;
  };

const named = (word: string, schema: string, name: string): string =>
  `'${word} ' || ${schema}::regnamespace || '.' || quote_ident(${name})`;

export const inSchemas = (catalog: string, prefix: string, word: string): Part =>
  objectsOf(
    catalog,
    named(word, `${prefix}namespace`, `${prefix}name`),
    `WHERE ${inUserSchema(`${prefix}namespace`)}`,
  );

const isAdded = `o.oid >= ${String(firstUserOid)}`;

const inDatabase = (catalog: string, name: string, word: string): Part =>
  objectsOf(catalog, `'${word} ' || quote_ident(${name})`, `WHERE ${isAdded} AND NOT ${isImportName(name)}`);

export const triggerName = `'trigger ' || quote_ident(tgname) || ' on ' || tgrelid::regclass`;

export const constraintName = `'constraint ' || quote_ident(conname) || ' on ' ||
  CASE conrelid WHEN 0 THEN contypid::regtype::text ELSE conrelid::regclass::text END`;

export const isWatchedConstraint = `${inUserSchema('connamespace')} AND (conrelid = 0 OR conrelid IN (SELECT oid FROM relation))
  AND NOT ${isImportName('conname')}`;

export const isThisDatabase = 'datname = current_database()';

export const isWatchedRole = 'rolname IN (SELECT json_array_elements_text($2))';

/** Since PostgreSQL 16, CREATE ROLE gives its user a membership that does not. */
export const givesPrivileges = `coalesce(${newerColumn('m', 'inherit_option')}::bool OR ${newerColumn('m', 'set_option')}::bool, true)`;

/** Both versions of the fingerprint have these. A change here makes the stored ones of the first version differ. */
export const commonParts: readonly Part[] = [
  // A new type with USING can change the values and nothing else, and the log has no changes for it. It leaves a new xmin,
  // and a default with a new oid.
  detail(
    'r.name',
    `a.attnum, a.attname, a.atttypid, a.atttypmod, a.attnotnull, a.attidentity, a.attgenerated, a.attcollation, a.attacl,
     CASE WHEN r.relkind = 'r' AND lazy IS NULL THEN a.xmin END`,
    `relation r JOIN pg_attribute a ON a.attrelid = r.oid AND a.attnum > 0
       LEFT JOIN json_array_elements_text($1) AS lazy ON lazy = a.attrelid || '.' || a.attnum`,
  ),
  detail('r.name', 'd.oid, d.adnum', 'relation r JOIN pg_attrdef d ON d.adrelid = r.oid'),
  detail('r.name', 'h.inhparent, h.xmin', 'relation r JOIN pg_inherits h ON h.inhrelid = r.oid'),
  detail('r.name', 's', 'relation r JOIN pg_sequence s ON s.seqrelid = r.oid'),
  objectsOf('pg_rewrite', 'r.name', 'JOIN relation r ON r.oid = o.ev_class'),
  objectsOf(
    'pg_policy',
    `'policy ' || quote_ident(o.polname) || ' on ' || r.oid::regclass`,
    'JOIN relation r ON r.oid = o.polrelid',
  ),
  objectsOf('pg_namespace', `'schema ' || quote_ident(nspname)`, `WHERE ${inUserSchema('oid')}`),
  `${inSchemas('pg_proc', 'pro', 'function')} AND NOT ${isImportName('proname')}`,
  detail(
    `'type ' || enumtypid::regtype`,
    'o',
    `pg_enum o JOIN pg_type t ON t.oid = enumtypid WHERE ${inUserSchema('typnamespace')}`,
  ),
  inSchemas('pg_collation', 'coll', 'collation'),
  inSchemas('pg_operator', 'opr', 'operator'),
  inSchemas('pg_opclass', 'opc', 'operator class'),
  inSchemas('pg_opfamily', 'opf', 'operator family'),
  inSchemas('pg_conversion', 'con', 'conversion'),
  inSchemas('pg_statistic_ext', 'stx', 'statistics object'),
  inSchemas('pg_ts_dict', 'dict', 'text search dictionary'),
  inSchemas('pg_ts_config', 'cfg', 'text search configuration'),
  detail(
    `'text search configuration ' || mapcfg::regconfig`,
    'o',
    `pg_ts_config_map o WHERE mapcfg >= ${String(firstUserOid)}`,
  ),
  inDatabase('pg_extension', 'extname', 'extension'),
  inDatabase('pg_event_trigger', 'evtname', 'event trigger'),
  inDatabase('pg_foreign_server', 'srvname', 'server'),
  inDatabase('pg_language', 'lanname', 'language'),
  objectsOf(
    'pg_cast',
    `format('cast (%s AS %s)', castsource::regtype, casttarget::regtype)`,
    `WHERE ${isAdded}`,
  ),
  objectsOf('pg_default_acl', `'default privileges of ' || defaclrole::regrole`, ''),
];

/** Files, statistics, hints, and the replica identity, which the import sets. */
const ofStorage = `relfilenode, reltoastrelid, reltablespace, relrewrite, relpages, reltuples, relallvisible, relallfrozen,
  relfrozenxid, relminmxid, relhasindex, relhasrules, relhastriggers, relhassubclass, relispopulated, relreplident`;

/** REINDEX CONCURRENTLY gives an index a new oid, and its expressions lose their places in the statement. */
const index = (without: RowText): string => `concat(
  regexp_replace(${without('pg_index', 'i', 'indexrelid, indisclustered, indcheckxmin, indisreplident')}, ':location -?[0-9]+', '', 'g'),
  (o.relam, o.reloptions, (SELECT inhparent FROM pg_inherits WHERE inhrelid = o.oid),
   ARRAY(SELECT (attnum, attoptions) FROM pg_attribute WHERE attrelid = o.oid AND attoptions IS NOT NULL ORDER BY attnum)))`;

const relations = (without: RowText): readonly Part[] => [
  // The shards do not get the storage parameters of tables.
  `SELECT name, 'pg_class'::regclass, oid,
          concat(${without('pg_class', 'o', `${ofStorage}, reloptions`)}, CASE WHEN relkind <> 'r' THEN reloptions END) FROM relation o`,
  // The text of attmissingval would lock its type. The outer column stands in for the one that PostgreSQL 13 lacks.
  detail(
    'one.name',
    'one.content',
    `(SELECT NULL::"char" AS attcompression) AS older, LATERAL (
       SELECT r.name, (attnum, attislocal, attstattarget, attoptions, attstorage, attcompression)::text AS content
         FROM relation r JOIN pg_attribute ON attrelid = r.oid AND attnum > 0) AS one`,
  ),
  // OWNED BY
  detail(
    'r.name',
    'd.refobjid, d.refobjsubid',
    `relation r JOIN pg_depend d ON d.classid = 'pg_class'::regclass AND d.objid = r.oid AND d.deptype = 'a' WHERE r.relkind = 'S'`,
  ),
  objectsOf(
    'pg_class',
    named('index', 'o.relnamespace', 'o.relname'),
    `JOIN pg_index i ON i.indexrelid = o.oid JOIN relation r ON r.oid = i.indrelid
      WHERE (i.indisvalid OR r.relkind = 'p') AND NOT ${isImportName('o.relname')}`,
    index(without),
  ),
  // Before PostgreSQL 15, the copy of a trigger for a partition is internal.
  objectsOf(
    'pg_trigger',
    triggerName,
    `JOIN relation r ON r.oid = tgrelid
      WHERE (NOT tgisinternal OR tgparentid <> 0 AND tgconstraint = 0) AND NOT ${isImportName('tgname')}`,
    without('pg_trigger', 'o', 'oid'),
  ),
  objectsOf(
    'pg_constraint',
    constraintName,
    `WHERE ${isWatchedConstraint}`,
    without('pg_constraint', 'o', 'oid, conindid'),
  ),
];

/** The import does not copy the first three. The text of a time depends on the zone of the session, and only 'infinity' takes an expiry back. */
const role = (
  without: RowText,
): string => `${without('pg_roles', 'r', 'rolsuper, rolreplication, rolpassword, rolvaliduntil')}, extract(epoch FROM nullif(rolvaliduntil, 'infinity')),
  shobj_description(r.oid, 'pg_authid'),
  ARRAY(SELECT DISTINCT ${without('pg_auth_members', 'm', 'oid, grantor')} COLLATE "C" FROM pg_auth_members m
         WHERE r.oid IN (roleid, member) AND (${givesPrivileges} OR NOT admin_option) ORDER BY 1)`;

const others = (without: RowText): readonly Part[] => [
  // Array types, and the row types of tables, come with other objects.
  `${inSchemas('pg_type', 'typ', 'type')} AND (typtype, typcategory) <> ('b', 'A')
     AND (typrelid = 0 OR typrelid IN (SELECT oid FROM relation WHERE relkind = 'c'))`,
  detail(
    named('function', 'pronamespace', 'proname'),
    'a',
    `pg_aggregate a JOIN pg_proc p ON p.oid = a.aggfnoid WHERE ${inUserSchema('pronamespace')}`,
  ),
  detail(
    `'extension ' || quote_ident(extname)`,
    'd.classid::oid, d.objid',
    `pg_extension o JOIN pg_depend d ON d.refclassid = 'pg_extension'::regclass AND d.refobjid = o.oid AND d.deptype = 'e'
      WHERE ${isAdded}`,
  ),
  inSchemas('pg_ts_parser', 'prs', 'text search parser'),
  inSchemas('pg_ts_template', 'tmpl', 'text search template'),
  inDatabase('pg_am', 'amname', 'access method'),
  inDatabase('pg_foreign_data_wrapper', 'fdwname', 'foreign-data wrapper'),
  objectsOf('pg_transform', `'transform for ' || trftype::regtype`, ''),
  // A change of the rest stops the import, so only what it copies counts.
  detail(
    `'the database'`,
    `datdba, datacl, datconnlimit, shobj_description(oid, 'pg_database')`,
    `pg_database WHERE ${isThisDatabase}`,
  ),
  detail(
    `'settings of the database'`,
    'o',
    `pg_db_role_setting o WHERE setdatabase = (SELECT oid FROM pg_database WHERE ${isThisDatabase}) OR (setdatabase, setrole) = (0, 0)`,
  ),
  detail(`'role ' || rolname`, role(without), `pg_roles r WHERE ${isWatchedRole}`),
];

export const presentParts = (columns: Columns): readonly Part[] => [
  ...commonParts,
  ...relations(rowText(columns)),
  ...others(rowText(columns)),
];
