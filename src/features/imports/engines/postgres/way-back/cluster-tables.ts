import { createHash } from 'node:crypto';
import Type, { type Static } from 'typebox';
import { SourceChanged } from '../../../../../base/engines/faults.ts';
import { quoteText } from '../../../../../base/engines/mysql/session/quote.ts';
import { rowColumn, type Overflow } from '../../../../../base/engines/postgres/table-shape.ts';
import type { SqlSession } from '../../../../../base/engines/sql.ts';
import type { RemoteTable } from '../../../../../base/changes/rows/row-events.ts';
import type { StoredType } from '../../../../../base/changes/rows/stored-value.ts';
import { SourceShards } from '../../../../../base/changes/postgres/source-shards.ts';
import type { Layouts, WayBackScope } from '../../../core/way-back.ts';
import { isOwn, listOf } from './catalog-sql.ts';
import { typedRows } from '../definitions/catalog-query.ts';
import type { OldTable } from './old-tables.ts';
import { readStoredTypes } from './stored-types.ts';

/** A column in the events of a binary log. */
export interface LoggedColumn {
  /** Positions from 0. The first of them that is not NULL has the value: long values of keys have a column of their own. */
  readonly places: readonly number[];
  readonly type: StoredType;
}

/** The MySQL table with the rows of a table of the old database, or with some of them if the cluster distributes it. */
export interface Part extends RemoteTable {
  readonly old: OldTable;
  /** Among the parts of its table. */
  readonly number: number;
  /** On compute nodes; quoted. */
  readonly name: string;
  /** For a mirrored table the one whose copy counts. */
  readonly shard: number;
  readonly isMirrored: boolean;
  /** Whether a hidden number is its key. Otherwise the key is that of the old table. */
  readonly isNumbered: boolean;
  readonly overflows: readonly Overflow[];
  /** The number of its columns in MySQL. */
  readonly width: number;
  readonly key: readonly LoggedColumn[];
  /** As in `old`. */
  readonly finders: readonly LoggedColumn[];
}

export interface ClusterTables {
  readonly parts: readonly Part[];
  /** Only of the tables that are followed. */
  readonly layouts: Layouts;
  /** Why the tables of the cluster do not fit those of the old database. */
  readonly misfits: readonly string[];
}

const Found = Type.Object({
  name: Type.String(),
  /** It and the tables of which it is a partition. */
  lineage: Type.Array(Type.String()),
  database: Type.String(),
  table: Type.String(),
  shard: Type.String(),
  columns: Type.Array(
    Type.Object({
      name: Type.String(),
      type: Type.String(),
      typeId: Type.Integer(),
      isKey: Type.Boolean(),
      overflow: Type.Union([Type.Object({ length: Type.Integer(), name: Type.String() }), Type.Null()]),
    }),
  ),
});
type Found = Static<typeof Found>;

const optionOf = (options: string, name: string): string =>
  `(SELECT option_value FROM pg_options_to_table(${options}) WHERE option_name = '${name}')`;

const selectColumns = `
  SELECT attname AS name, format_type(atttypid, atttypmod) AS type, atttypid::bigint AS "typeId",
         EXISTS (SELECT FROM pg_index WHERE indrelid = attrelid AND indisprimary AND attnum = ANY (indkey[:indnkeyatts - 1])) AS "isKey",
         (SELECT json_build_object('length', option_value::int, 'name', 'kluster$long_' || attnum)
            FROM pg_options_to_table(attfdwoptions) WHERE option_name = 'overflow') AS overflow
    FROM pg_attribute WHERE attrelid = relation.oid AND attnum > 0 AND NOT attisdropped ORDER BY attnum`;

const selectParts = `
  SELECT format('%I.%I', nspname, relname) AS name,
         ARRAY(SELECT format('%s.%I', above.relnamespace::regnamespace, above.relname)
                 FROM pg_partition_ancestors(relation.oid) JOIN pg_class AS above ON above.oid = relid) AS lineage,
         COALESCE(${optionOf('ftoptions', 'remote_database')}, current_database() || '_$$_' || nspname) AS database,
         COALESCE(${optionOf('ftoptions', 'remote_table')}, relname) AS table,
         ${optionOf('ftoptions', 'shard')} AS shard, ${listOf(selectColumns)} AS columns
    FROM pg_foreign_table JOIN pg_class AS relation ON relation.oid = ftrelid JOIN pg_namespace ON pg_namespace.oid = relnamespace
   WHERE ftserver = (SELECT oid FROM pg_foreign_server WHERE srvname = 'kluster')
     AND ${optionOf('ftoptions', 'shard')} IS NOT NULL AND ${isOwn('relation')}
   ORDER BY nspname, relname`;

/** The names of the MySQL columns of tables, in their order. */
type Columns = ReadonlyMap<string, readonly string[]>;
const idOf = (shard: number, { database, table }: RemoteTable): string =>
  JSON.stringify([shard, database, table]);

async function readColumns(
  shards: SourceShards,
  ids: readonly number[],
  found: readonly Found[],
): Promise<Columns> {
  const columns = new Map<string, string[]>();
  if (found.length === 0) return columns;
  const databases = [...new Set(found.map(({ database }) => database))].map(quoteText);
  const select = `SELECT TABLE_SCHEMA, TABLE_NAME, COLUMN_NAME FROM information_schema.COLUMNS
    WHERE TABLE_SCHEMA IN (${databases.join(', ')}) ORDER BY ORDINAL_POSITION`;
  for (const shard of ids)
    for (const [database, table, column] of await shards.ask(shard, select)) {
      const id = idOf(shard, { database: database ?? '', table: table ?? '' });
      columns.set(id, [...(columns.get(id) ?? []), column ?? '']);
    }
  return columns;
}

function misfitOf(found: Found, old: OldTable, isNumbered: boolean): string | null {
  const described = ({ name, type }: { readonly name: string; readonly type: string }): string =>
    `${name} ${type}`;
  const [here, there] = [found.columns.map(described), old.columns.map(described)];
  const added = here.find((column) => !there.includes(column));
  const missing = there.find((column) => !here.includes(column));
  if (added !== undefined) return `only in the cluster, ${old.name} has the column ${added}`;
  if (missing !== undefined) return `only in the old database, ${old.name} has the column ${missing}`;
  const key = found.columns.filter(({ isKey }) => isKey).map(({ name }) => name);
  const isSame = key.length === old.finders.length && old.finders.every(({ name }) => key.includes(name));
  return isNumbered || (isSame && old.identity !== null)
    ? null
    : `${old.name} has another primary key in the cluster than in the old database`;
}

function loggedOf(
  found: Found,
  { old, stored }: { readonly old: OldTable; readonly stored: readonly string[] },
  storedType: (id: number) => StoredType,
): Pick<Part, 'isNumbered' | 'overflows' | 'width' | 'key' | 'finders'> {
  const placeOf = (name: string): number => {
    if (stored.includes(name)) return stored.indexOf(name);
    // As during the switch of a move.
    throw new SourceChanged(`the shard of ${found.name} does not have its column ${name}`);
  };
  const finders = old.finders.flatMap(({ name }) =>
    found.columns
      .filter((column) => column.name === name)
      .map(({ overflow, typeId }) => ({
        places: [...(overflow === null ? [] : [overflow.name]), name].map(placeOf),
        type: storedType(typeId),
      })),
  );
  const isNumbered = stored.includes(rowColumn);
  return {
    isNumbered,
    overflows: found.columns.flatMap(({ name, overflow }) =>
      overflow === null ? [] : { ...overflow, column: name },
    ),
    width: stored.length,
    key: isNumbered ? [{ places: [placeOf(rowColumn)], type: 'unsigned' }] : finders,
    finders,
  };
}

function layoutOf(parts: readonly Part[]): Layouts[string] {
  const described = parts.map(({ database, table, width, key, finders, isMirrored, shard }) => [
    [database, table, width, key, finders],
    isMirrored ? shard : null,
  ]);
  return {
    digest: createHash('sha256').update(JSON.stringify(described)).digest('base64'),
    shards: [...new Set(parts.map(({ shard }) => shard))],
  };
}

/**
 * Finds the rows of the old database's tables in the cluster.
 * @throws SourceChanged while a table is being changed
 */
export async function readClusterTables(
  cluster: SqlSession,
  tables: readonly OldTable[],
  scope: WayBackScope,
): Promise<ClusterTables> {
  const [copied, leftOut] = [new Set(scope.copied), new Set(scope.leftOut)];
  const shards = new SourceShards(cluster);
  const all = await typedRows(cluster, Found, selectParts);
  const ids = await shards.ids();
  const columns = await readColumns(shards, ids, all);
  const storedType = await readStoredTypes(
    cluster,
    all.flatMap((found) => found.columns.map(({ typeId }) => typeId)),
  );
  const byName = new Map(tables.map((old) => [old.name, { old, parts: new Array<Part>() }]));
  const misfits = new Set<string>();
  for (const found of all) {
    const owner = [found.name, ...found.lineage]
      .map((name) => byName.get(name))
      .find((one) => one !== undefined);
    if (owner === undefined) {
      misfits.add(`the old database has no table ${found.name}`);
      continue;
    }
    const { old, parts } = owner;
    if (leftOut.has(old.oid)) continue;
    const { name, database, table } = found;
    const isMirrored = found.shard === 'all';
    const shard = isMirrored ? Math.min(...ids) : Number(found.shard);
    const logged = loggedOf(found, { old, stored: columns.get(idOf(shard, found)) ?? [] }, storedType);
    parts.push({ old, number: parts.length, name, database, table, shard, isMirrored, ...logged });
    const misfit = misfitOf(found, old, logged.isNumbered);
    if (misfit !== null) misfits.add(misfit);
  }
  const owners = [...byName.values()].filter(({ old, parts }) => parts.length > 0 || copied.has(old.oid));
  for (const { old, parts } of owners)
    if (parts.length === 0) misfits.add(`the cluster has no table ${old.name}`);
  return {
    parts: owners.flatMap(({ parts }) => parts),
    layouts: Object.fromEntries(owners.map(({ old, parts }) => [old.oid, layoutOf(parts)])),
    misfits: [...misfits],
  };
}
