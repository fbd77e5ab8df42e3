import Type, { type Static } from 'typebox';
import { quoteIdentifier, quoteText } from '../../../../../base/engines/postgres/quote.ts';
import type { Placement } from '../../../core/plan.ts';
import { isUserRelation } from './catalog-query.ts';
import { isSeparateCheck } from './check-kinds.ts';
import { collateClause } from './object-kind.ts';
import { isSeparateDefault, sequenceOptions } from './relation-kinds.ts';

const TextOrNull = Type.Union([Type.String(), Type.Null()]);

const Column = Type.Object({
  name: Type.String(),
  /** With the collation. */
  type: Type.String(),
  default: TextOrNull,
  generated: TextOrNull,
  isVirtual: Type.Boolean(),
  identity: TextOrNull,
  isNotNull: Type.Boolean(),
  isLocal: Type.Boolean(),
});
type Column = Static<typeof Column>;

/** The parts of CREATE TABLE, as SQL. */
export const TableShape = Type.Object({
  oid: Type.Integer(),
  name: Type.String(),
  columns: Type.Array(Column),
  constraints: Type.Array(
    Type.Object({ name: Type.String(), text: Type.String(), isKey: Type.Boolean(), isLocal: Type.Boolean() }),
  ),
  partitionKey: TextOrNull,
  ofType: TextOrNull,
  /** By inheritance. */
  parents: Type.Array(Type.Integer()),
  partitionOf: Type.Union([Type.Integer(), Type.Null()]),
  root: Type.Integer(),
  /** The ids of what CREATE TABLE makes besides the table. */
  also: Type.Array(Type.String()),
});
export type TableShape = Static<typeof TableShape>;

const identitySequences = `pg_depend i JOIN pg_sequence s ON s.seqrelid = i.objid
  WHERE i.classid = 'pg_class'::regclass AND i.refclassid = i.classid AND i.refobjid = c.oid AND i.deptype = 'i'`;

const isInlineConstraint = `k.conrelid = c.oid AND (k.contype = 'p' OR k.contype = 'c' AND NOT ${isSeparateCheck})`;

/** Since PostgreSQL 18, NOT NULL can be NOT VALID. The column can have NULLs then. */
export const hasUnprovenNotNull = `EXISTS (SELECT FROM pg_constraint unproven WHERE unproven.conrelid = a.attrelid
  AND unproven.contype = 'n' AND NOT unproven.convalidated AND unproven.conkey = ARRAY[a.attnum])`;

const columns = `
  SELECT quote_ident(a.attname) AS name,
         concat_ws(' ', format_type(a.atttypid, a.atttypmod), ${collateClause('a.attcollation', 'a.atttypid')}) AS type,
         CASE WHEN a.attgenerated = '' AND NOT ${isSeparateDefault} THEN pg_get_expr(d.adbin, d.adrelid) END AS default,
         CASE WHEN a.attgenerated <> '' THEN pg_get_expr(d.adbin, d.adrelid) END AS generated, a.attgenerated = 'v' AS "isVirtual",
         (SELECT format('GENERATED %s AS IDENTITY (SEQUENCE NAME %s %s)',
                        CASE a.attidentity WHEN 'a' THEN 'ALWAYS' ELSE 'BY DEFAULT' END, s.seqrelid::regclass, ${sequenceOptions})
            FROM ${identitySequences} AND i.refobjsubid = a.attnum) AS identity,
         a.attnotnull AND NOT ${hasUnprovenNotNull} AS "isNotNull", a.attislocal AS "isLocal"
    FROM pg_attribute a LEFT JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum
   WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum`;

export const tableShapes = `
  SELECT c.oid::int8, c.oid::regclass::text AS name, (SELECT coalesce(json_agg(one), '[]') FROM (${columns}) AS one) AS columns,
         ARRAY(SELECT json_build_object('text', format('CONSTRAINT %I %s', k.conname, pg_get_constraintdef(k.oid)), 'isLocal', k.conislocal,
                                        'name', quote_ident(k.conname), 'isKey', k.contype = 'p')
                 FROM pg_constraint k WHERE ${isInlineConstraint} ORDER BY k.conname) AS constraints,
         CASE WHEN c.relkind = 'p' THEN pg_get_partkeydef(c.oid) END AS "partitionKey", nullif(c.reloftype, 0)::regtype::text AS "ofType",
         ARRAY(SELECT inhparent::int8 FROM pg_inherits WHERE inhrelid = c.oid AND NOT c.relispartition ORDER BY inhseqno) AS parents,
         (SELECT inhparent::int8 FROM pg_inherits WHERE inhrelid = c.oid AND c.relispartition) AS "partitionOf",
         coalesce(pg_partition_root(c.oid)::oid, c.oid)::int8 AS root,
         ARRAY(SELECT 'pg_constraint/' || k.oid FROM pg_constraint k WHERE ${isInlineConstraint}
               UNION ALL SELECT 'pg_class/' || k.conindid FROM pg_constraint k WHERE k.conrelid = c.oid AND k.contype = 'p'
               UNION ALL SELECT 'pg_class/' || s.seqrelid FROM ${identitySequences}
               UNION ALL SELECT 'pg_attrdef/' || d.oid FROM pg_attrdef d JOIN pg_attribute a ON a.attrelid = d.adrelid AND a.attnum = d.adnum
                          WHERE d.adrelid = c.oid AND (a.attgenerated <> '' OR NOT ${isSeparateDefault})) AS also
    FROM pg_class c WHERE c.relkind IN ('r', 'p') AND ${isUserRelation('c')}`;

const words = (...parts: readonly (string | null | false)[]): string =>
  parts.filter((part) => typeof part === 'string').join(' ');

/** A virtual column is stored in the cluster, where indexes and conditions on shards can use it. */
const columnText = (column: Column): string =>
  words(
    column.name,
    column.type,
    column.default !== null && `DEFAULT (${column.default})`,
    column.generated !== null && `GENERATED ALWAYS AS (${column.generated}) STORED`,
    column.identity,
    column.isNotNull && 'NOT NULL',
  );

function placementClause(placement: Placement): string | null {
  switch (placement.kind) {
    case 'automatic':
      return null;
    case 'shard':
      return `WITH (shard = ${String(placement.shard)})`;
    case 'mirrored':
      return 'WITH (shard = all)';
    case 'distributed':
      return `WITH (distribute_by = ${quoteText(placement.by.map(quoteIdentifier).join(', '))})`;
  }
}

/** INHERITS puts the columns of the parents first. The source has another order if a parent got a column later. */
function hasInheritedOrder(table: TableShape, parents: readonly TableShape[]): boolean {
  const order = [...new Set([...parents, table].flatMap((one) => one.columns.map(({ name }) => name)))];
  return table.columns.every(({ name }, place) => order[place] === name);
}

/** What an heir has changed in the columns that it has from its parents. */
function ownChanges(table: TableShape, parents: readonly TableShape[]): readonly string[] {
  return table.columns.flatMap((column) => {
    const above = parents.flatMap((parent) => parent.columns.filter(({ name }) => name === column.name));
    const alter = `ALTER TABLE ONLY ${table.name} ALTER COLUMN ${column.name}`;
    const changes: string[] = [];
    if (above.some((one) => one.default !== column.default))
      changes.push(`${alter} ${column.default === null ? 'DROP DEFAULT' : `SET DEFAULT ${column.default}`}`);
    if (!column.isLocal && column.isNotNull && !above.some((one) => one.isNotNull))
      changes.push(`${alter} SET NOT NULL`);
    return changes;
  });
}

/** A partition is created as a table, and attached later. So it keeps its order of columns, and its names of keys. */
export function tableStatements(
  table: TableShape,
  parents: readonly TableShape[],
  placement: Placement,
): readonly string[] {
  const inherits = parents.length > 0 && hasInheritedOrder(table, parents);
  const parts = [
    ...table.columns.filter(({ isLocal }) => isLocal || !inherits).map(columnText),
    ...table.constraints.filter(({ isLocal }) => isLocal || !inherits).map(({ text }) => text),
  ];
  return [
    words(
      `CREATE TABLE ${table.name} (${parts.join(', ')})`,
      inherits && `INHERITS (${parents.map(({ name }) => name).join(', ')})`,
      table.partitionKey !== null && `PARTITION BY ${table.partitionKey}`,
      placementClause(placement),
    ),
    ...(inherits
      ? ownChanges(table, parents)
      : parents.map(({ name }) => `ALTER TABLE ${table.name} INHERIT ${name}`)),
    ...(table.ofType === null ? [] : [`ALTER TABLE ${table.name} OF ${table.ofType}`]),
  ];
}
