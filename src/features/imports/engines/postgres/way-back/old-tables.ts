import Type, { type Static } from 'typebox';
import type { SqlSession } from '../../../../../base/engines/sql.ts';
import { baseTypeOf, isOwn, listOf } from './catalog-sql.ts';
import { typedRows } from '../definitions/catalog-query.ts';

/** The tables of the old database that hold rows. Texts other than the names of columns are parts of statements. */

const TextOrNull = Type.Union([Type.String(), Type.Null()]);

const OldColumn = Type.Object({
  name: Type.String(),
  type: Type.String(),
  /** Of a domain. */
  baseType: TextOrNull,
  collation: TextOrNull,
  isGenerated: Type.Boolean(),
  /** `GENERATED ALWAYS AS IDENTITY`, which no UPDATE can set. */
  isAlways: Type.Boolean(),
});
export type OldColumn = Static<typeof OldColumn>;

/** A unique index or an exclusion constraint. */
const OldIndex = Type.Object({
  /** Whether its columns tell all rows apart. */
  isIdentity: Type.Boolean(),
  /** Whether it is checked after each row, not at the end of the statement. */
  isImmediate: Type.Boolean(),
  /** Whether a foreign key refers to it that does more than check at the end of the statement. */
  hasActions: Type.Boolean(),
  areNullsEqual: Type.Boolean(),
  predicate: TextOrNull,
  keys: Type.Array(
    Type.Object({
      column: TextOrNull,
      expression: Type.String(),
      operator: Type.String(),
      collation: TextOrNull,
    }),
  ),
});
export type OldIndex = Static<typeof OldIndex>;

const Reference = Type.Object({
  /** OID of the referencing table, or of one of its partitions. */
  child: Type.Integer(),
  pairs: Type.Array(Type.Object({ parent: Type.String(), operator: Type.String(), child: Type.String() })),
});

const Found = Type.Object({
  oid: Type.Integer(),
  name: Type.String(),
  isOwned: Type.Boolean(),
  /** Whether row level security applies to this role, although it is the owner. */
  hidesRows: Type.Boolean(),
  columns: Type.Array(OldColumn),
  /** The primary key first. */
  indexes: Type.Array(OldIndex),
  /** The foreign keys that refer to its rows. */
  references: Type.Array(Reference),
});

export interface OldTable extends Static<typeof Found> {
  /** Null if rows can be equal. */
  readonly identity: OldIndex | null;
  /** The columns by which a row is found: those of `identity`, or all. */
  readonly finders: readonly OldColumn[];
}

const collationOf = (id: string): string =>
  `(SELECT format('%s.%I', collnamespace::regnamespace, collname) FROM pg_collation WHERE oid = ${id})`;
const operatorOf = (id: string): string =>
  `(SELECT format('OPERATOR(%s.%s)', oprnamespace::regnamespace, oprname) FROM pg_operator WHERE oid = ${id})`;

const selectColumns = `
  SELECT attname AS name, format_type(atttypid, atttypmod) AS type,
         format_type(NULLIF(${baseTypeOf('atttypid')}, atttypid), -1) AS "baseType", ${collationOf('attcollation')} AS collation,
         attgenerated <> '' AS "isGenerated", attidentity = 'a' AS "isAlways"
    FROM pg_attribute WHERE attrelid = relation.oid AND attnum > 0 AND NOT attisdropped ORDER BY attnum`;

/** Strategy 3 of a B-tree is equality. */
const keyOperator = `COALESCE(
  (SELECT conexclop[place + 1] FROM pg_constraint WHERE conrelid = indrelid AND conindid = indexrelid AND conexclop IS NOT NULL),
  (SELECT amopopr FROM pg_opclass JOIN pg_amop ON amopfamily = opcfamily
    WHERE pg_opclass.oid = indclass[place] AND amoplefttype = opcintype AND amoprighttype = opcintype AND amopstrategy = 3))`;

const selectKeys = `
  SELECT attname AS column, pg_get_indexdef(indexrelid, place + 1, false) AS expression,
         ${operatorOf(keyOperator)} AS operator, ${collationOf('indcollation[place]')} AS collation
    FROM generate_series(0, indnkeyatts - 1) AS place
    LEFT JOIN pg_attribute ON attrelid = indrelid AND attnum = indkey[place] ORDER BY place`;

const selectIndexes = `
  SELECT indisvalid AND NOT indisexclusion AND indpred IS NULL AND indexprs IS NULL AND NOT EXISTS (
           SELECT FROM pg_attribute WHERE attrelid = indrelid AND attnum = ANY (indkey[:indnkeyatts - 1]) AND NOT attnotnull
         ) AS "isIdentity",
         indimmediate AS "isImmediate",
         indexrelid IN (SELECT conindid FROM pg_constraint WHERE contype = 'f' AND (confupdtype <> 'a' OR confdeltype <> 'a')) AS "hasActions",
         COALESCE((to_jsonb(pg_index) ->> 'indnullsnotdistinct')::boolean, false) AS "areNullsEqual",
         pg_get_expr(indpred, indrelid) AS predicate, ${listOf(selectKeys)} AS keys
    FROM pg_index WHERE indrelid = relation.oid AND indisready AND (indisunique OR indisexclusion)
   ORDER BY indisprimary DESC, indexrelid`;

const selectPairs = `
  SELECT (SELECT attname FROM pg_attribute WHERE attrelid = confrelid AND attnum = pair.parent) AS parent,
         ${operatorOf('pair.operator')} AS operator,
         (SELECT attname FROM pg_attribute WHERE attrelid = conrelid AND attnum = pair.child) AS child
    FROM unnest(confkey, conpfeqop, conkey) AS pair (parent, operator, child)`;

const leavesOf = (table: string): string =>
  `LATERAL (SELECT relid::oid FROM pg_partition_tree(${table}) UNION SELECT ${table})`;

const selectTables = `
  WITH link AS MATERIALIZED (
    SELECT parent.relid AS parent, json_agg(json_build_object('child', child.relid::bigint, 'pairs', ${listOf(selectPairs)})) AS links
      FROM pg_constraint, ${leavesOf('confrelid')} AS parent, ${leavesOf('conrelid')} AS child
     WHERE contype = 'f' AND conparentid = 0 AND (SELECT relkind = 'r' FROM pg_class WHERE oid = child.relid)
     GROUP BY parent.relid)
  SELECT relation.oid::bigint, format('%s.%I', relnamespace::regnamespace, relname) AS name,
         pg_has_role(relowner, 'USAGE') AS "isOwned", row_security_active(relation.oid) AS "hidesRows", ${listOf(selectColumns)} AS columns,
         ${listOf(selectIndexes)} AS indexes, COALESCE(links, '[]') AS references
    FROM pg_class AS relation LEFT JOIN link ON parent = relation.oid
   WHERE relkind = 'r' AND ${isOwn('relation')} ORDER BY relation.oid`;

export async function readOldTables(source: SqlSession): Promise<readonly OldTable[]> {
  return (await typedRows(source, Found, selectTables)).map((table) => {
    const identity = table.indexes.find(({ isIdentity }) => isIdentity) ?? null;
    const finds = ({ name }: OldColumn): boolean =>
      identity?.keys.some(({ column }) => column === name) ?? true;
    return { ...table, identity, finders: table.columns.filter(finds) };
  });
}
