import { firstUserOid, newerColumn } from './catalog-query.ts';
import { domainChecks } from './check-kinds.ts';
import { collateClause, identity, isOwn, type ObjectKind } from './object-kind.ts';

const ownType = isOwn('pg_type', 't', 'typnamespace');

const schemas: ObjectKind = {
  catalog: 'pg_namespace',
  query: `SELECT n.oid::int8, ARRAY[format('CREATE SCHEMA IF NOT EXISTS %I', n.nspname)] AS statements
            FROM pg_namespace n WHERE ${isOwn('pg_namespace', 'n', 'oid')}`,
};

const extensions: ObjectKind = {
  catalog: 'pg_extension',
  // Hosted services install their own. One that a definition needs is an obstacle nevertheless.
  isOptional: true,
  query: `SELECT oid::int8,
                 ARRAY[format('CREATE EXTENSION IF NOT EXISTS %I WITH SCHEMA %s', extname, extnamespace::regnamespace)] AS statements
            FROM pg_extension WHERE oid >= ${String(firstUserOid)}`,
};

const collations: ObjectKind = {
  catalog: 'pg_collation',
  query: `SELECT c.oid::int8, ARRAY[format('CREATE COLLATION %s (%s)', ${identity('pg_collation', 'c.oid')}, concat_ws(', ',
                 'provider = ' || CASE c.collprovider WHEN 'i' THEN 'icu' WHEN 'b' THEN 'builtin' ELSE 'libc' END,
                 CASE WHEN c.collprovider = 'c' THEN format('lc_collate = %L, lc_ctype = %L', c.collcollate, c.collctype)
                      ELSE format('locale = %L', coalesce(${newerColumn('c', 'colllocale')},
                                                          ${newerColumn('c', 'colliculocale')}, c.collcollate::text)) END,
                 CASE WHEN NOT c.collisdeterministic THEN 'deterministic = false' END,
                 'rules = ' || quote_literal(${newerColumn('c', 'collicurules')})))] AS statements
            FROM pg_collation c
           WHERE ${isOwn('pg_collation', 'c', 'collnamespace')}`,
};

const enumerations: ObjectKind = {
  catalog: 'pg_type',
  query: `SELECT t.oid::int8, ARRAY[format('CREATE TYPE %s AS ENUM (%s)', t.oid::regtype,
                 (SELECT string_agg(quote_literal(enumlabel), ', ' ORDER BY enumsortorder) FROM pg_enum WHERE enumtypid = t.oid))]
                 AS statements
            FROM pg_type t WHERE t.typtype = 'e' AND ${ownType}`,
};

const domains: ObjectKind = {
  catalog: 'pg_type',
  query: `SELECT t.oid::int8, ARRAY[concat_ws(' ', 'CREATE DOMAIN', t.oid::regtype, 'AS', format_type(t.typbasetype, t.typtypmod),
                 ${collateClause('t.typcollation', 't.typbasetype')}, 'DEFAULT ' || pg_get_expr(t.typdefaultbin, 0),
                 CASE WHEN t.typnotnull THEN 'NOT NULL' END)] AS statements
            FROM pg_type t WHERE t.typtype = 'd' AND ${ownType}`,
};

const composites: ObjectKind = {
  catalog: 'pg_type',
  query: `SELECT t.oid::int8, ARRAY['pg_class/' || t.typrelid] AS also, ARRAY[format('CREATE TYPE %s AS (%s)', t.oid::regtype,
                 (SELECT string_agg(concat_ws(' ', quote_ident(a.attname), format_type(a.atttypid, a.atttypmod),
                                              ${collateClause('a.attcollation', 'a.atttypid')}), ', ' ORDER BY a.attnum)
                    FROM pg_attribute a WHERE a.attrelid = t.typrelid AND a.attnum > 0 AND NOT a.attisdropped))] AS statements
            FROM pg_type t WHERE t.typtype = 'c' AND ${ownType}`,
};

const ranges: ObjectKind = {
  catalog: 'pg_type',
  query: `SELECT t.oid::int8, ARRAY[format('CREATE TYPE %s AS RANGE (%s)', t.oid::regtype, concat_ws(', ',
                 'subtype = ' || r.rngsubtype::regtype,
                 (SELECT format('subtype_opclass = %s.%I', opcnamespace::regnamespace, opcname)
                    FROM pg_opclass WHERE oid = r.rngsubopc AND NOT opcdefault),
                 'collation = ' || substr(${collateClause('r.rngcollation', 'r.rngsubtype')}, length('COLLATE ') + 1),
                 'canonical = ' || nullif(r.rngcanonical::oid, 0)::regproc,
                 'subtype_diff = ' || nullif(r.rngsubdiff::oid, 0)::regproc,
                 'multirange_type_name = ' || ${newerColumn('r', 'rngmultitypid')}::oid::regtype))] AS statements
            FROM pg_type t JOIN pg_range r ON r.rngtypid = t.oid WHERE ${ownType}`,
};

const dictionaries: ObjectKind = {
  catalog: 'pg_ts_dict',
  query: `SELECT d.oid::int8, ARRAY[format('CREATE TEXT SEARCH DICTIONARY %s (%s)', d.oid::regdictionary,
                 concat_ws(', ', 'template = ' || ${identity('pg_ts_template', 'd.dicttemplate')}, d.dictinitoption))] AS statements
            FROM pg_ts_dict d WHERE ${isOwn('pg_ts_dict', 'd', 'dictnamespace')}`,
};

const searchConfigurations: ObjectKind = {
  catalog: 'pg_ts_config',
  query: `SELECT c.oid::int8, format('CREATE TEXT SEARCH CONFIGURATION %s (parser = %s)', c.oid::regconfig,
                                     ${identity('pg_ts_parser', 'c.cfgparser')})
                 || ARRAY(SELECT format('ALTER TEXT SEARCH CONFIGURATION %s ADD MAPPING FOR %I WITH %s', c.oid::regconfig, token.alias,
                                        string_agg(m.mapdict::regdictionary::text, ', ' ORDER BY m.mapseqno))
                            FROM pg_ts_config_map m JOIN ts_token_type(c.cfgparser) AS token ON token.tokid = m.maptokentype
                           WHERE m.mapcfg = c.oid GROUP BY token.alias ORDER BY token.alias) AS statements
            FROM pg_ts_config c WHERE ${isOwn('pg_ts_config', 'c', 'cfgnamespace')}`,
};

/** In the order of their creation. A domain gets its checks before any table uses it. */
export const typeKinds: readonly ObjectKind[] = [
  schemas,
  extensions,
  collations,
  enumerations,
  domains,
  domainChecks,
  composites,
  ranges,
  dictionaries,
  searchConfigurations,
];
