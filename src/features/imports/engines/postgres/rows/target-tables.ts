import Type, { type Static } from 'typebox';
import Value from 'typebox/value';
import { KlusterError } from '../../../../../base/core/errors/kluster-error.ts';
import { textArray } from '../../../../../base/engines/postgres/text-array.ts';
import { EngineSqlError } from '../../../../../base/engines/sql-error.ts';
import { textOf, type SqlSession } from '../../../../../base/engines/sql.ts';
import { shownName } from '../../../core/plan.ts';
import { copiedColumns, type SourceTable, type TableName } from '../../../core/source-table.ts';
import { qualified } from './source-tables.ts';

/** `wanted` has a row for each name in `namesOf`; `class` is its table, or NULL. */
const namedTables = `unnest($1::text[], $2::text[]) WITH ORDINALITY AS wanted (schema, name, place)
  LEFT JOIN pg_namespace AS space ON space.nspname = wanted.schema::name
  LEFT JOIN pg_class AS class ON class.relnamespace = space.oid AND class.relname = wanted.name::name`;

const namesOf = (tables: readonly TableName[]): readonly string[] => [
  textArray(tables.map(({ schema }) => schema)),
  textArray(tables.map(({ name }) => name)),
];

const Column = Type.Object({
  name: Type.String(),
  /** As SQL. */
  type: Type.String(),
  /** The operator `=` as SQL. That of an extension's type is not in the search path. */
  equals: Type.String(),
  /** Whether shards compare its values, so that a condition on it leaves them few rows to send. */
  isSimple: Type.Boolean(),
  /** No UPDATE can set it. */
  isAlwaysIdentity: Type.Boolean(),
});
export type TargetColumn = Static<typeof Column>;

const Facts = Type.Object({
  columns: Type.Array(Column),
  isPartitioned: Type.Boolean(),
  hasPrimaryKey: Type.Boolean(),
  /** Such a key may be violated in the middle of a transaction. */
  hasDeferrableKey: Type.Boolean(),
  /** One that fires although `session_replication_role` is `replica`. */
  trigger: Type.Union([Type.String(), Type.Null()]),
});

/** The table of the cluster that gets the rows of a table of the source. */
export interface TargetTable extends Pick<Static<typeof Facts>, 'hasPrimaryKey' | 'hasDeferrableKey'> {
  readonly source: SourceTable;
  /** As SQL: with its partitions, but without tables that inherit from it. */
  readonly rows: string;
  /** Those that are written, in the order of the source. */
  readonly columns: readonly TargetColumn[];
  /** The places of the source's key in `columns`. */
  readonly key: readonly number[] | null;
}

const columnsOfClass = `
  SELECT coalesce(json_agg(json_build_object(
           'name', attname, 'type', format_type(atttypid, atttypmod), 'isAlwaysIdentity', attidentity = 'a',
           'isSimple', base = ANY ('{int2,int4,int8,text,varchar,uuid,date,timestamp,timestamptz}'::regtype[]),
           'equals', coalesce((SELECT format('OPERATOR(%s.=)', oprnamespace::regnamespace)
                                 FROM pg_opclass JOIN pg_amop ON amopfamily = opcfamily JOIN pg_operator ON pg_operator.oid = amopopr
                                WHERE opcdefault AND opcintype = base AND oprname = '=' AND oprleft = base AND oprright = base
                                LIMIT 1), '='))), '[]')
    FROM pg_attribute, LATERAL (SELECT coalesce(nullif(typbasetype, 0), oid) AS base FROM pg_type WHERE oid = atttypid) AS type
   WHERE attrelid = class.oid AND attnum > 0 AND NOT attisdropped AND attgenerated = ''`;

const tree = 'ARRAY(SELECT class.oid UNION SELECT relid::oid FROM pg_partition_tree(class.oid))';

function targetTable(source: SourceTable, facts: Static<typeof Facts>): TargetTable {
  const changed = (what: string): KlusterError =>
    new KlusterError('import_source_changed', `the table ${shownName(source)} ${what}`);
  if (facts.trigger !== null)
    throw changed(
      `has the trigger or rule ${facts.trigger} in the cluster, which would fire for imported rows`,
    );
  const columns = copiedColumns(source).map(({ name }) => {
    const column = facts.columns.find((one) => one.name === name);
    if (column === undefined) throw changed(`has the column ${name} only on the source`);
    return column;
  });
  const extra = facts.columns.find((column) => !columns.includes(column));
  if (extra !== undefined) throw changed(`has the column ${extra.name} only in the cluster`);
  return {
    source,
    rows: `${facts.isPartitioned ? '' : 'ONLY '}${qualified(source)}`,
    columns,
    key: source.key?.map((name) => columns.findIndex((column) => column.name === name)) ?? null,
    hasPrimaryKey: facts.hasPrimaryKey,
    hasDeferrableKey: facts.hasDeferrableKey,
  };
}

/** @throws KlusterError import_source_changed */
export async function readTargetTables(
  session: SqlSession,
  sources: readonly SourceTable[],
): Promise<readonly TargetTable[]> {
  const rows = await session.rows(
    `SELECT class.oid IS NOT NULL AS is_there, json_build_object(
              'columns', (${columnsOfClass}), 'isPartitioned', class.relkind = 'p',
              'hasPrimaryKey', EXISTS (SELECT FROM pg_constraint WHERE conrelid = class.oid AND contype = 'p' AND NOT condeferrable),
              'hasDeferrableKey', EXISTS (SELECT FROM pg_constraint WHERE conrelid = class.oid AND contype IN ('p', 'u', 'x') AND condeferrable),
              'trigger', (SELECT tgname FROM pg_trigger WHERE tgrelid = ANY (${tree}) AND tgenabled IN ('A', 'R') AND NOT tgisinternal
                          UNION ALL SELECT rulename FROM pg_rewrite WHERE ev_class = class.oid AND ev_enabled IN ('A', 'R') LIMIT 1)
            ) AS facts
       FROM ${namedTables} ORDER BY wanted.place`,
    namesOf(sources),
  );
  return sources.map((source, place) => {
    const row = rows[place];
    if (row?.['is_there'] !== true)
      throw new KlusterError('import_source_changed', `the cluster has no table ${shownName(source)}`);
    return targetTable(source, Value.Parse(Facts, JSON.parse(textOf(row, 'facts'))));
  });
}

/** Gives the errors of a write that a retry cannot solve their meaning for the import. */
export function targetFault(error: unknown, table: TargetTable): unknown {
  if (!(error instanceof EngineSqlError) || !/^(?:0A|22|23|54|P0)/u.test(error.sqlState ?? '')) return error;
  return new KlusterError('import_value_refused', `a row of ${shownName(table.source)}: ${error.message}`, {
    userValues: error.userValues,
  });
}
