import Type from 'typebox';
import type { SqlSession } from '../../../../../base/engines/sql.ts';
import { PartitionedTable, PlannedSequence, PlannedTable, type ImportPlan } from '../../../core/plan.ts';
import { columnNames, inUserSchema, isUserRelation, serverVersion, typedRows } from './catalog-query.ts';

const relation = (oid: string): string =>
  `(SELECT json_build_object('oid', r.oid::int8, 'schema', s.nspname, 'name', r.relname)
      FROM pg_class r JOIN pg_namespace s ON s.oid = r.relnamespace WHERE r.oid = ${oid})`;

const indexColumns = columnNames('i.indrelid', '(i.indkey::int2[])[0:i.indnkeyatts - 1]');

const columns = `
  SELECT a.attname AS name, format_type(a.atttypid, a.atttypmod) AS type, base.name AS "baseType", base.typmod,
         NOT a.attnotnull AS "isNullable", a.attcollation <> 0 AS "isCollatable", a.attgenerated <> '' AS "isGenerated",
         CASE a.attidentity WHEN 'a' THEN 'always' WHEN 'd' THEN 'default' ELSE 'no' END AS identity
    FROM pg_attribute a, LATERAL (
      WITH RECURSIVE below (oid, typmod) AS (
        SELECT a.atttypid, a.atttypmod
        UNION ALL
        SELECT t.typbasetype, greatest(t.typtypmod, below.typmod) FROM below JOIN pg_type t USING (oid) WHERE t.typtype = 'd')
      SELECT concat_ws('.', nullif(t.typnamespace::regnamespace::text, 'pg_catalog'), t.typname) AS name, below.typmod
        FROM below JOIN pg_type t USING (oid) WHERE t.typtype <> 'd') AS base
   WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum`;

const uniqueKeys = `
  SELECT x.relname AS name, ${indexColumns} AS columns, NOT i.indimmediate AS "isDeferrable",
         i.indexprs IS NULL AND i.indpred IS NULL AND NOT i.indisexclusion AS "isPlain"
    FROM pg_index i JOIN pg_class x ON x.oid = i.indexrelid
   WHERE i.indrelid = c.oid AND (i.indisunique OR i.indisexclusion) AND i.indisvalid ORDER BY x.relname`;

/** A key that refers to a partitioned table has a further row for each partition. */
const foreignKeys = `
  SELECT k.conname AS name, ${columnNames('k.conrelid', 'k.conkey')} AS columns, ${relation('k.confrelid')} AS referenced,
         ${columnNames('k.confrelid', 'k.confkey')} AS "referencedColumns", k.condeferrable AS "isDeferrable",
         k.confdeltype AS "onDelete", k.confupdtype AS "onUpdate"
    FROM pg_constraint k
   WHERE k.conrelid = c.oid AND k.contype = 'f'
     AND NOT EXISTS (SELECT FROM pg_constraint above WHERE above.oid = k.conparentid AND above.conrelid = k.conrelid)
   ORDER BY k.conname`;

const listOf = (query: string): string => `(SELECT coalesce(json_agg(item), '[]') FROM (${query}) AS item)`;

/** The size of a row of a table without statistics. */
const guessedRowBytes = 100;

const tables = `
  SELECT c.oid::int8, n.nspname AS schema, c.relname AS name, pg_get_userbyid(c.relowner) AS owner,
         ${relation('coalesce(pg_partition_root(c.oid)::oid, c.oid)')} AS root, ${listOf(columns)} AS columns,
         (SELECT ${indexColumns} FROM pg_index i WHERE i.indrelid = c.oid AND i.indisprimary) AS "primaryKey",
         (SELECT ${indexColumns} FROM pg_index i
           WHERE i.indrelid = c.oid AND i.indimmediate AND (i.indisprimary OR i.indisreplident AND c.relreplident = 'i')
           ORDER BY i.indisprimary LIMIT 1) AS "rowKey",
         CASE c.relreplident WHEN 'd' THEN 'default' WHEN 'f' THEN 'full'
              ELSE CASE WHEN identity.relname IS NULL THEN 'nothing' ELSE 'index' END END AS "replicaIdentity",
         identity.relname AS "replicaIndex", ${listOf(uniqueKeys)} AS "uniqueKeys", ${listOf(foreignKeys)} AS "foreignKeys",
         ARRAY(SELECT inhparent::int8 FROM pg_inherits WHERE inhrelid = c.oid AND NOT c.relispartition) AS inherits,
         EXISTS (SELECT FROM pg_inherits WHERE inhparent = c.oid) AS "hasChildren", c.relpersistence = 'u' AS "isUnlogged",
         coalesce(pg_table_size(c.oid), 0) AS bytes, coalesce(pg_indexes_size(c.oid), 0) AS "indexBytes",
         coalesce(round(CASE WHEN c.relpages > 0 AND c.reltuples >= 0
                    THEN c.reltuples / c.relpages * pg_relation_size(c.oid) / current_setting('block_size')::int
                    ELSE coalesce(nullif(pg_stat_get_live_tuples(c.oid), 0), pg_relation_size(c.oid) / ${String(guessedRowBytes)})
               END), 0) AS rows,
         json_build_object('kind', 'automatic') AS placement
    FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
    LEFT JOIN LATERAL (SELECT x.relname FROM pg_index i JOIN pg_class x ON x.oid = i.indexrelid
                        WHERE i.indrelid = c.oid AND i.indisreplident AND c.relreplident = 'i') AS identity ON true
   WHERE c.relkind = 'r' AND ${isUserRelation('c')} ORDER BY n.nspname, c.relname`;

const partitionedTables = `
  SELECT c.oid::int8, n.nspname AS schema, c.relname AS name, pg_get_userbyid(c.relowner) AS owner
    FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
   WHERE c.relkind = 'p' AND ${isUserRelation('c')} ORDER BY n.nspname, c.relname`;

const sequences = `
  SELECT c.oid::int8, n.nspname AS schema, c.relname AS name, pg_get_userbyid(c.relowner) AS owner,
         s.seqincrement::text AS increment, s.seqmin::text AS minimum, s.seqmax::text AS maximum, s.seqcycle AS cycles
    FROM pg_sequence s JOIN pg_class c ON c.oid = s.seqrelid JOIN pg_namespace n ON n.oid = c.relnamespace
   WHERE ${inUserSchema('n.oid')}
     AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e')
   ORDER BY n.nspname, c.relname`;

/** What the role of the import gets at its login, or else what the database sets. */
export const searchPath = `
  SELECT replace(reset_val, '"$user"', quote_ident(current_user)) AS path FROM pg_settings WHERE name = 'search_path'`;

export type SourceTables = Pick<
  ImportPlan,
  'sourceVersion' | 'searchPath' | 'tables' | 'partitionedTables' | 'sequences'
>;

/** All tables and sequences of the application, without a placement. The search path of the session must be empty. */
export async function readTables(source: SqlSession): Promise<SourceTables> {
  const [setting] = await typedRows(source, Type.Object({ path: Type.String() }), searchPath);
  return {
    sourceVersion: await serverVersion(source),
    searchPath: setting?.path ?? 'public',
    tables: [...(await typedRows(source, PlannedTable, tables))],
    partitionedTables: [...(await typedRows(source, PartitionedTable, partitionedTables))],
    sequences: [...(await typedRows(source, PlannedSequence, sequences))],
  };
}
