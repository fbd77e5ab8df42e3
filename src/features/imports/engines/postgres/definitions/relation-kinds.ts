import { isImportName, isUserRelation, newerColumn, standsAlone } from './catalog-query.ts';
import { tableChecks } from './check-kinds.ts';
import { calledFunctions, depthOf, identity, isOwn, optionList, type ObjectKind } from './object-kind.ts';

const own = isUserRelation('c');
const ownTable = `c.relkind IN ('r', 'p') AND ${own}`;

/** A partition has its own keys and indexes, with their names. They are attached to those of its table afterwards. */
const tableAlone = `CASE WHEN c.relkind = 'p' THEN 'ONLY ' ELSE '' END || c.oid::regclass`;

/** For a row of pg_sequence with the alias `s`. */
export const sequenceOptions = `format('INCREMENT %s MINVALUE %s MAXVALUE %s START %s CACHE %s %s', s.seqincrement, s.seqmin,
  s.seqmax, s.seqstart, s.seqcache, CASE WHEN s.seqcycle THEN 'CYCLE' ELSE 'NO CYCLE' END)`;

/** A default (`d`) that calls a function is no part of CREATE TABLE, because the function can need the table. */
export const isSeparateDefault = `EXISTS (${calledFunctions('pg_attrdef', 'd.oid')})`;

export const sequences: ObjectKind = {
  catalog: 'pg_class',
  query: `SELECT c.oid::int8,
                 ARRAY[format('CREATE SEQUENCE %s AS %s %s', c.oid::regclass, s.seqtypid::regtype, ${sequenceOptions})] AS statements
            FROM pg_class c JOIN pg_sequence s ON s.seqrelid = c.oid WHERE ${own}`,
};

const sequenceColumns: ObjectKind = {
  catalog: 'pg_class',
  aspect: 'column of',
  query: `SELECT c.oid::int8, ARRAY['pg_class/' || d.refobjid] AS needs,
                 ARRAY[format('ALTER SEQUENCE %s OWNED BY %s.%I', c.oid::regclass, d.refobjid::regclass, a.attname)] AS statements,
                 ARRAY[format('ALTER SEQUENCE %s OWNED BY NONE', c.oid::regclass)] AS drop
            FROM pg_class c
            JOIN pg_depend d ON d.classid = 'pg_class'::regclass AND d.objid = c.oid AND d.refclassid = d.classid AND d.deptype = 'a'
            JOIN pg_attribute a ON a.attrelid = d.refobjid AND a.attnum = d.refobjsubid
           WHERE c.relkind = 'S' AND ${own}`,
};

/** From the top, because the cluster places a partition by its bounds on all levels. */
const partitions: ObjectKind = {
  catalog: 'pg_class',
  aspect: 'bounds of',
  query: `SELECT c.oid::int8, ARRAY['pg_class/' || h.inhparent] AS needs, ${depthOf('c.oid')} AS position,
                 ARRAY[format('ALTER TABLE %s ATTACH PARTITION %s %s', h.inhparent::regclass, c.oid::regclass,
                              pg_get_expr(c.relpartbound, c.oid))] AS statements
            FROM pg_class c JOIN pg_inherits h ON h.inhrelid = c.oid WHERE c.relispartition AND ${ownTable}`,
};

export const hasHeirs = `(c.relkind = 'p' OR EXISTS (SELECT FROM pg_inherits WHERE inhparent = c.oid))`;

const defaults: ObjectKind = {
  catalog: 'pg_attrdef',
  query: `SELECT d.oid::int8, ARRAY[format('ALTER TABLE %s%s ALTER COLUMN %I SET DEFAULT %s', CASE WHEN ${hasHeirs} THEN 'ONLY ' END,
                                           c.oid::regclass, a.attname, pg_get_expr(d.adbin, d.adrelid))] AS statements,
                 ARRAY[format('ALTER TABLE IF EXISTS %s%s ALTER COLUMN %I DROP DEFAULT', CASE WHEN ${hasHeirs} THEN 'ONLY ' END,
                              c.oid::regclass, a.attname)] AS drop
            FROM pg_attrdef d JOIN pg_class c ON c.oid = d.adrelid JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum = d.adnum
           WHERE a.attgenerated = '' AND ${own} AND (c.relkind = 'v' OR c.relkind IN ('r', 'p') AND ${isSeparateDefault})`,
};

const addConstraint = (table: string): string =>
  `ARRAY[format('ALTER TABLE %s ADD CONSTRAINT %I %s', ${table}, k.conname, pg_get_constraintdef(k.oid))] AS statements`;

const uniqueConstraints: ObjectKind = {
  catalog: 'pg_constraint',
  query: `SELECT k.oid::int8, ARRAY['pg_class/' || k.conindid] AS also, ${addConstraint(tableAlone)}
            FROM pg_constraint k JOIN pg_class c ON c.oid = k.conrelid WHERE k.contype IN ('u', 'x') AND ${ownTable}`,
};

/** MySQL builds such an index by sorting. Others have values that the compute node computes while it writes a row. */
const isNativeIndex = `
  c.relkind = 'r' AND NOT x.relispartition AND NOT i.indisunique AND i.indexprs IS NULL AND i.indpred IS NULL
  AND x.relam = (SELECT oid FROM pg_am WHERE amname = 'btree')
  AND NOT EXISTS (SELECT FROM pg_attribute a WHERE a.attrelid = c.oid AND a.attnum = ANY (i.indkey)
                     AND a.atttypid <> ALL ('{bool,int2,int4,int8,date,timestamp,timestamptz,uuid}'::regtype[]))
  AND NOT EXISTS (SELECT FROM pg_constraint k WHERE k.conrelid = c.oid AND k.contype = 'f' AND i.indkey[0] = ANY (k.conkey))`;

const indexesOf = (relations: string): ObjectKind => ({
  catalog: 'pg_class',
  query: `SELECT x.oid::int8, ARRAY[pg_get_indexdef(x.oid)] AS statements,
                 CASE WHEN ${isNativeIndex} THEN c.oid::int8 END AS "fasterAfter"
            FROM pg_index i JOIN pg_class x ON x.oid = i.indexrelid JOIN pg_class c ON c.oid = i.indrelid
           WHERE (i.indisvalid OR c.relkind = 'p') AND ${standsAlone('pg_class', 'x.oid')} AND ${relations}`,
});

/** ATTACH PARTITION has attached the primary keys. */
const partitionIndexes: ObjectKind = {
  catalog: 'pg_class',
  aspect: 'parent of',
  query: `SELECT i.indexrelid::int8 AS oid, ARRAY['pg_class/' || h.inhparent] AS needs, -${depthOf('c.oid')} AS position,
                 ARRAY[format('ALTER INDEX %s ATTACH PARTITION %s', h.inhparent::regclass, i.indexrelid::regclass)] AS statements,
                 '{}'::text[] AS drop
            FROM pg_index i JOIN pg_inherits h ON h.inhrelid = i.indexrelid JOIN pg_class c ON c.oid = i.indrelid
           WHERE NOT i.indisprimary AND (i.indisvalid OR c.relkind = 'p') AND ${ownTable}`,
};

/** Partitions first: the key of their table takes over an equal one, which so keeps its name. */
const foreignKeys: ObjectKind = {
  catalog: 'pg_constraint',
  query: `SELECT k.oid::int8, ${addConstraint('c.oid::regclass')}, -${depthOf('c.oid')} AS position
            FROM pg_constraint k JOIN pg_class c ON c.oid = k.conrelid
           WHERE k.contype = 'f' AND ${ownTable}
             AND NOT EXISTS (SELECT FROM pg_constraint above
                              WHERE above.oid = k.conparentid AND (above.conrelid = k.conrelid OR above.conname = k.conname))`,
};

const views: ObjectKind = {
  catalog: 'pg_class',
  query: `SELECT c.oid::int8, 'EXPLAIN ' || body AS probe,
                 ARRAY[CASE WHEN c.relkind = 'm' THEN format('CREATE MATERIALIZED VIEW %s %s AS %s WITH NO DATA', c.oid::regclass, options, body)
                            ELSE format('CREATE VIEW %s %s AS %s', c.oid::regclass, options, body) END] AS statements
            FROM (SELECT c.oid, c.relkind, rtrim(pg_get_viewdef(c.oid), ';') AS body,
                         'WITH (' || ${optionList('c.reloptions')} || ')' AS options
                    FROM pg_class c WHERE c.relkind IN ('v', 'm') AND ${own} OFFSET 0) AS c`,
};

const ownTrigger = `NOT ${isImportName('t.tgname')} AND c.relkind <> 'f' AND ${own}`;

const triggers: ObjectKind = {
  catalog: 'pg_trigger',
  query: `SELECT t.oid::int8, ARRAY[pg_get_triggerdef(t.oid)] AS statements,
                 ARRAY(SELECT 'pg_constraint/' || t.tgconstraint WHERE t.tgconstraint <> 0) AS also
            FROM pg_trigger t JOIN pg_class c ON c.oid = t.tgrelid WHERE NOT t.tgisinternal AND t.tgparentid = 0 AND ${ownTrigger}`,
};

/**
 * The import writes with session_replication_role = replica, in which ALWAYS and REPLICA would fire. So these states come last.
 * Until then the object has the state that means the same for applications.
 */
const stateStatements = (word: 'TRIGGER' | 'RULE', state: string, name: string, isLast: string): string => {
  const alter = (action: string): string =>
    `format('ALTER TABLE %s %s ${word} %I', c.oid::regclass, ${action}, ${name})`;
  return `ARRAY[${alter(`CASE WHEN ${state} IN ('O', 'A') THEN 'ENABLE' ELSE 'DISABLE' END`)}] AS statements,
          ARRAY(SELECT ${alter(`CASE ${state} WHEN 'O' THEN 'ENABLE' WHEN 'A' THEN 'ENABLE ALWAYS' WHEN 'R' THEN 'ENABLE REPLICA' ELSE 'DISABLE' END`)}
                 WHERE ${state} IN ('A', 'R') OR ${isLast}) AS last`;
};

/** A statement for a table also changes its partitions, so these follow it. */
const triggerStates: ObjectKind = {
  catalog: 'pg_trigger',
  aspect: 'state of',
  query: `SELECT t.oid::int8, ${depthOf('c.oid')} AS position, ${stateStatements('TRIGGER', 't.tgenabled', 't.tgname', 't.tgparentid <> 0')},
                 ARRAY['pg_class/' || c.oid] AS needs
            FROM pg_trigger t JOIN pg_class c ON c.oid = t.tgrelid LEFT JOIN pg_trigger above ON above.oid = t.tgparentid
           WHERE (NOT t.tgisinternal OR t.tgparentid <> 0 AND t.tgconstraint = 0)
             AND t.tgenabled <> coalesce(above.tgenabled, 'O') AND ${ownTrigger}`,
};

const ownRule = `FROM pg_rewrite r JOIN pg_class c ON c.oid = r.ev_class WHERE r.rulename <> '_RETURN' AND ${own}`;

const rules: ObjectKind = {
  catalog: 'pg_rewrite',
  query: `SELECT r.oid::int8, ARRAY[pg_get_ruledef(r.oid)] AS statements ${ownRule}`,
};

const ruleStates: ObjectKind = {
  catalog: 'pg_rewrite',
  aspect: 'state of',
  query: `SELECT r.oid::int8, ${stateStatements('RULE', 'r.ev_enabled', 'r.rulename', 'false')} ${ownRule} AND r.ev_enabled <> 'O'`,
};

const createPolicy = (roles: string): string =>
  `ARRAY[concat_ws(' ', format('CREATE POLICY %I ON %s', p.polname, c.oid::regclass),
         CASE WHEN NOT p.polpermissive THEN 'AS RESTRICTIVE' END,
         'FOR ' || CASE p.polcmd WHEN 'r' THEN 'SELECT' WHEN 'a' THEN 'INSERT' WHEN 'w' THEN 'UPDATE' WHEN 'd' THEN 'DELETE' END,
         'TO ' || ${roles}, 'USING (' || pg_get_expr(p.polqual, c.oid) || ')',
         'WITH CHECK (' || pg_get_expr(p.polwithcheck, c.oid) || ')')]`;

const policies: ObjectKind = {
  catalog: 'pg_policy',
  query: `SELECT p.oid::int8, ${createPolicy(`'PUBLIC'`)} AS trial,
                 ${createPolicy(`(SELECT string_agg(role::regrole::text, ', ' ORDER BY role::regrole::text COLLATE "C") FROM unnest(p.polroles) AS role WHERE role <> 0)`)} AS statements
            FROM pg_policy p JOIN pg_class c ON c.oid = p.polrelid WHERE ${ownTable}`,
};

const rowSecurity: ObjectKind = {
  catalog: 'pg_class',
  aspect: 'row level security of',
  query: `SELECT c.oid::int8, ARRAY(SELECT format('ALTER TABLE %s %s ROW LEVEL SECURITY', c.oid::regclass, word)
                                      FROM (VALUES ('ENABLE', c.relrowsecurity), ('FORCE', c.relforcerowsecurity)) AS state (word, holds)
                                     WHERE holds) AS statements,
                 ARRAY[format('ALTER TABLE %s DISABLE ROW LEVEL SECURITY, NO FORCE ROW LEVEL SECURITY', c.oid::regclass)] AS drop
            FROM pg_class c WHERE (c.relrowsecurity OR c.relforcerowsecurity) AND ${ownTable}`,
};

const statistics: ObjectKind = {
  catalog: 'pg_statistic_ext',
  isOptional: true,
  query: `SELECT s.oid::int8, pg_get_statisticsobjdef(s.oid) ||
                 ARRAY(SELECT format('ALTER STATISTICS %s SET STATISTICS %s', ${identity('pg_statistic_ext', 's.oid')}, s.stxstattarget)
                        WHERE s.stxstattarget >= 0) AS statements
            FROM pg_statistic_ext s WHERE ${isOwn('pg_statistic_ext', 's', 'stxnamespace')}`,
};

/** For each table: the statements that these expressions give for its columns (`a`). */
const tuning = (aspect: string, actions: readonly string[]): ObjectKind => ({
  catalog: 'pg_class',
  aspect,
  isOptional: true,
  query: `SELECT * FROM (
            SELECT c.oid::int8, ARRAY(
                     SELECT format('ALTER TABLE %s%s ALTER COLUMN %I %s', CASE WHEN ${hasHeirs} THEN 'ONLY ' END, c.oid::regclass, a.attname, action)
                       FROM pg_attribute a JOIN pg_type t ON t.oid = a.atttypid, unnest(ARRAY[${actions.join(', ')}]) AS action
                      WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped AND action IS NOT NULL ORDER BY a.attnum) AS statements
              FROM pg_class c WHERE c.relkind IN ('r', 'p', 'm') AND ${own} OFFSET 0) AS tuned WHERE statements <> '{}'`,
});

const columnStatistics = tuning('statistics targets of', [
  `'SET STATISTICS ' || nullif(a.attstattarget, -1)`,
  // Some versions of PostgreSQL keep options of their own there.
  `'SET (' || ${optionList("ARRAY(SELECT one FROM unnest(a.attoptions) AS one WHERE starts_with(one, 'n_distinct'))")} || ')'`,
]);

const storage = tuning('storage of the columns of', [
  `'SET STORAGE ' || CASE nullif(a.attstorage, t.typstorage) WHEN 'p' THEN 'PLAIN' WHEN 'e' THEN 'EXTERNAL' WHEN 'm' THEN 'MAIN' WHEN 'x' THEN 'EXTENDED' END`,
  `'SET COMPRESSION ' || CASE ${newerColumn('a', 'attcompression')} WHEN 'p' THEN 'pglz' WHEN 'l' THEN 'lz4' END`,
]);

/** What follows the tables, in the order of its creation. */
export const relationKinds: readonly ObjectKind[] = [
  sequenceColumns,
  partitions,
  defaults,
  tableChecks,
  uniqueConstraints,
  indexesOf(ownTable),
  partitionIndexes,
  foreignKeys,
  views,
  indexesOf(`c.relkind = 'm' AND ${own}`),
  triggers,
  triggerStates,
  rules,
  ruleStates,
  policies,
  rowSecurity,
  statistics,
  columnStatistics,
  storage,
];
