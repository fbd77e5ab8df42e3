import { quoteText } from '../mysql/session/quote.ts';
import { numberOf, textOf, textOrNull, type SqlRow, type SqlSession } from '../sql.ts';

/**
 * The definition of a table with rows on shards, as a compute node describes it. Sessions need an empty
 * search_path, so that type names include their schema.
 */
export interface TableShape {
  readonly schema: string;
  readonly name: string;
  /** Without dropped columns. */
  readonly columns: readonly ColumnShape[];
  /** Columns of the primary key. Empty if a hidden number identifies the rows on the shards. */
  readonly key: readonly string[];
  /** The partitions with rows, or the table itself. */
  readonly parts: readonly TablePart[];
}

export interface ColumnShape {
  readonly name: string;
  /** In PostgreSQL's notation, with its length. */
  readonly type: string;
  /** For a domain the type on which it is built, otherwise the same type; without a length. */
  readonly baseType: string;
  readonly isGenerated: boolean;
  /** Name of the sequence that belongs to the column; null if there is none. */
  readonly sequence: string | null;
}

export interface TablePart {
  /** The MySQL database. */
  readonly database: string;
  readonly table: string;
  readonly shard: number | 'all';
  /** The MySQL column with the row number, for tables without a primary key in MySQL. */
  readonly rowColumn: string | null;
  readonly overflows: readonly Overflow[];
}

/** Where the long values of a key column are (compute/src/table/keys/overflow.h). */
export interface Overflow {
  readonly column: string;
  /** Of the stand-ins. */
  readonly length: number;
  /** The invisible MySQL column. */
  readonly name: string;
}

/** The MySQL column with the hidden number. */
export const rowColumn = 'kluster_row_id';

const selectColumns = `
  SELECT attname::text AS name, format_type(atttypid, atttypmod) AS type, attgenerated <> '' AS generated,
         (WITH RECURSIVE base (type) AS (
            SELECT atttypid UNION SELECT typbasetype FROM base JOIN pg_type ON pg_type.oid = type AND typtype = 'd')
          SELECT format_type(type, NULL) FROM base JOIN pg_type ON pg_type.oid = type AND typtype <> 'd') AS base_type,
         pg_get_serial_sequence(format('%I.%I', $1::text, $2::text), attname) AS sequence
    FROM pg_attribute
   WHERE attrelid = $3 AND attnum > 0 AND NOT attisdropped
   ORDER BY attnum`;

const selectKey = `
  SELECT attribute.attname::text AS name
    FROM pg_index AS key
   CROSS JOIN LATERAL unnest(key.indkey::int2[]) WITH ORDINALITY AS part (number, place)
    JOIN pg_attribute AS attribute ON attribute.attrelid = key.indrelid AND attribute.attnum = part.number
   WHERE key.indrelid = $1 AND key.indisprimary AND key.indimmediate
   ORDER BY part.place`;

const selectParts = `
  SELECT COALESCE(option.database, current_database() || '_$$_' || schema.nspname) AS database,
         COALESCE(option.name, relation.relname) AS name, option.shard, relation.oid::bigint AS oid,
         EXISTS (SELECT FROM pg_index WHERE indrelid = relation.oid AND indisprimary AND indimmediate) AS has_key
    FROM (SELECT relid FROM pg_partition_tree($1) WHERE isleaf UNION SELECT $1::oid::regclass) AS leaf
    JOIN pg_class AS relation ON relation.oid = leaf.relid
    JOIN pg_namespace AS schema ON schema.oid = relation.relnamespace
    JOIN pg_foreign_table AS place ON place.ftrelid = relation.oid
    JOIN pg_foreign_server AS server ON server.oid = place.ftserver AND server.srvname = 'kluster'
   CROSS JOIN LATERAL (
           SELECT max(option_value) FILTER (WHERE option_name = 'remote_database') AS database,
                  max(option_value) FILTER (WHERE option_name = 'remote_table') AS name,
                  max(option_value) FILTER (WHERE option_name = 'shard') AS shard
             FROM pg_options_to_table(place.ftoptions)) AS option
   WHERE option.shard IS NOT NULL
   ORDER BY 1, 2`;

const selectOverflows = `
  SELECT attrelid::bigint AS oid, attname::text AS column, option_value::int AS length, 'kluster$long_' || attnum AS name
    FROM (SELECT relid FROM pg_partition_tree($1) WHERE isleaf UNION SELECT $1::oid::regclass) AS leaf
    JOIN pg_attribute ON attrelid = leaf.relid AND NOT attisdropped
    JOIN pg_options_to_table(attfdwoptions) ON option_name = 'overflow'
   ORDER BY attnum`;

/** Null if the table does not exist or has no rows on shards. */
export async function readTableShape(
  session: SqlSession,
  { schema, name }: Pick<TableShape, 'schema' | 'name'>,
): Promise<TableShape | null> {
  const [found] = await session.rows(
    `SELECT relation.oid::bigint AS oid, relation.relkind = 'p' AS partitioned
       FROM pg_class AS relation JOIN pg_namespace AS schema ON schema.oid = relation.relnamespace
      WHERE schema.nspname = $1 AND relation.relname = $2`,
    [schema, name],
  );
  if (found === undefined) return null;
  const oid = numberOf(found, 'oid');
  const leaves = await session.rows(selectParts, [oid]);
  if (leaves.length === 0 && found['partitioned'] !== true) return null;
  const columns = await session.rows(selectColumns, [schema, name, oid]);
  const key = await session.rows(selectKey, [oid]);
  const overflows = await session.rows(selectOverflows, [oid]);
  const parts = leaves.map((row) => partOf(row, overflows));
  const [first] = parts;
  const isNumbered = key.length > 0 && first !== undefined && (await hasRowColumn(session, first));
  return {
    schema,
    name,
    columns: columns.map((row) => ({
      name: textOf(row, 'name'),
      type: textOf(row, 'type'),
      baseType: textOf(row, 'base_type'),
      isGenerated: row['generated'] === true,
      sequence: textOrNull(row, 'sequence'),
    })),
    key: isNumbered ? [] : key.map((row) => textOf(row, 'name')),
    parts: isNumbered ? parts.map((part) => ({ ...part, rowColumn })) : parts,
  };
}

function partOf(row: SqlRow, overflows: readonly SqlRow[]): TablePart {
  const shard = textOf(row, 'shard');
  return {
    database: textOf(row, 'database'),
    table: textOf(row, 'name'),
    shard: shard === 'all' ? shard : Number(shard),
    rowColumn: row['has_key'] === true ? null : rowColumn,
    overflows: overflows
      .filter((one) => numberOf(one, 'oid') === numberOf(row, 'oid'))
      .map((one) => ({
        column: textOf(one, 'column'),
        length: numberOf(one, 'length'),
        name: textOf(one, 'name'),
      })),
  };
}

/** A primary key on values that MySQL cannot index, such as arrays, is only a unique index of their digests there. */
async function hasRowColumn(session: SqlSession, { database, table, shard }: TablePart): Promise<boolean> {
  if (shard === 'all') return false;
  const select = `SELECT 1 FROM information_schema.COLUMNS
    WHERE TABLE_SCHEMA = ${quoteText(database)} AND TABLE_NAME = ${quoteText(table)} AND COLUMN_NAME = ${quoteText(rowColumn)}`;
  return (
    (await session.rows('SELECT 1 AS found FROM kluster.query_on_shard($1, $2)', [shard, select])).length > 0
  );
}
