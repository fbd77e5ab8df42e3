import Type, { type Static } from 'typebox';
import type { SqlSession } from '../../../../../base/engines/sql.ts';
import { SourceColumn } from '../../../core/source-table.ts';
import { isUserRelation, typedRows } from './catalog-query.ts';
import { hasHeirs } from './relation-kinds.ts';

// What only a revision of the plan needs to know: how objects are dropped, and what has happened to the rows of tables.

const TextOrNull = Type.Union([Type.String(), Type.Null()]);

/** All but `drop` are ids. */
const Link = Type.Object({
  id: Type.String(),
  drop: TextOrNull,
  on: TextOrNull,
  /** The indexes or keys of partitioned tables to which it is attached, the nearest first. */
  above: Type.Array(Type.String()),
  /** The partitions to which a foreign key refers. */
  referenced: Type.Array(Type.String()),
  isCheck: Type.Boolean(),
});

const links = `
  SELECT id, k.contype IS NOT DISTINCT FROM 'c' AS "isCheck",
         CASE WHEN k.conrelid <> 0 THEN format('ALTER TABLE IF EXISTS %s DROP CONSTRAINT IF EXISTS %I', k.conrelid::regclass, k.conname)
              WHEN k.contypid <> 0 THEN format('ALTER DOMAIN %s DROP CONSTRAINT IF EXISTS %I', k.contypid::regtype, k.conname)
              WHEN catalog <> 'pg_default_acl' THEN format('DROP %s IF EXISTS %s',
                CASE catalog WHEN 'pg_proc' THEN 'ROUTINE' WHEN 'pg_statistic_ext' THEN 'STATISTICS' ELSE o.type END, o.identity) END AS drop,
         coalesce('pg_class/' || coalesce(nullif(k.conrelid, 0), i.indrelid), 'pg_type/' || k.contypid) AS on,
         ARRAY(WITH RECURSIVE up (oid) AS (
                 SELECT number UNION ALL
                 SELECT refobjid FROM up JOIN pg_depend ON classid = catalog::regclass AND objid = up.oid AND deptype = 'P')
               SELECT catalog || '/' || oid FROM up OFFSET 1) AS above,
         ARRAY(SELECT 'pg_class/' || relid::oid FROM pg_partition_tree(nullif(k.confrelid, 0))) AS referenced
    FROM (SELECT id, split_part(id, '/', 1) AS catalog, split_part(id, '/', 2)::oid AS number
            FROM json_array_elements_text($1) AS id) AS listed
    LEFT JOIN pg_constraint k ON catalog = 'pg_constraint' AND k.oid = number
    LEFT JOIN pg_index i ON catalog = 'pg_class' AND i.indexrelid = number,
         pg_identify_object(catalog::regclass, number, 0) AS o`;

const Storage = Type.Object({
  oid: Type.Integer(),
  file: Type.String(),
  /** With dropped columns. */
  width: Type.Integer(),
  hasHeirs: Type.Boolean(),
  isDefaultPartition: Type.Boolean(),
  columns: Type.Array(Type.Object({ version: Type.String(), source: SourceColumn })),
});
export type Storage = Static<typeof Storage>;

const storage = `
  SELECT c.oid::int8, c.relfilenode::text AS file, c.relnatts AS width, ${hasHeirs} AS "hasHeirs",
         c.oid IN (SELECT partdefid FROM pg_partitioned_table) AS "isDefaultPartition",
         ARRAY(SELECT json_build_object('version', a.xmin::text, 'source', json_build_object(
                        'name', attname, 'typeOid', atttypid::int8, 'typeModifier', atttypmod, 'isGenerated', attgenerated <> '',
                        'fill', CASE WHEN atthasmissing THEN array_to_string(attmissingval, '') END))
                 FROM pg_attribute a WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped ORDER BY attnum) AS columns
    FROM pg_class c WHERE c.relkind IN ('r', 'p') AND ${isUserRelation('c')}`;

export interface SourceLinks {
  readonly objects: ReadonlyMap<string, Static<typeof Link>>;
  readonly tables: ReadonlyMap<number, Storage>;
}

/** Needs a transaction of `inSnapshot`. */
export async function readLinks(source: SqlSession, ids: readonly string[]): Promise<SourceLinks> {
  await source.query('SAVEPOINT settings; SET LOCAL quote_all_identifiers = on');
  const objects = await typedRows(source, Link, links, [JSON.stringify(ids)]);
  // As in the sessions that read rows.
  await source.query("ROLLBACK TO settings; SET LOCAL lc_monetary = 'C'");
  const tables = await typedRows(source, Storage, storage);
  await source.query('ROLLBACK TO settings');
  return {
    objects: new Map(objects.map((one) => [one.id, one])),
    tables: new Map(tables.map((one) => [one.oid, one])),
  };
}
