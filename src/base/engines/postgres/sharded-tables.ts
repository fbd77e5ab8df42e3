import Type from 'typebox';
import Value from 'typebox/value';
import { numberOf, textOf, type SqlAddress, type SqlRow, type SqlSession, overAllTables } from '../sql.ts';
import { withPostgres } from './connection.ts';
import { admitsManager, mayHaveTables } from './databases.ts';
import { readGroupedPartitions } from './partition-groups.ts';

/** A table with rows in MySQL, as a compute node describes it. */
export interface ShardedTable {
  /** The PostgreSQL database with its definition. */
  readonly homeDatabase: string;
  readonly schema: string;
  readonly name: string;
  readonly relation: number;
  /** The MySQL database with its rows. */
  readonly database: string;
  readonly table: string;
  readonly shard: number | 'all';
  /** True if the cluster has created it; false if it existed in MySQL and was only declared. */
  readonly managed: boolean;
  /** Tables connected to it by foreign keys of its shard in either direction, including itself for self-references. */
  readonly linked: readonly number[];
  /** The partitioned tables above it, as `schema.name`. */
  readonly partitionOf: readonly string[];
  /** Its group of partitions within its database; absent if it has none. */
  readonly group?: { readonly id: number; readonly isByHash: boolean };
}

/** For a row `key` of pg_constraint. Keys that the compute nodes enforce depend on the server (compute_key.h). */
const isEnforcedByShard = `NOT EXISTS (
  SELECT FROM pg_depend
   WHERE classid = 'pg_constraint'::regclass AND objid = key.oid AND refclassid = 'pg_foreign_server'::regclass)`;

/** The keys are read once for all tables, because pg_constraint has no index on confrelid. */
const selectTables = `
  WITH links AS MATERIALIZED (
    SELECT ends.own, string_agg(DISTINCT ends.other::text, ',') AS others
      FROM pg_constraint AS key, LATERAL (VALUES (key.conrelid, key.confrelid), (key.confrelid, key.conrelid)) AS ends (own, other)
     WHERE key.contype = 'f' AND ${isEnforcedByShard} GROUP BY ends.own)
  SELECT relation.oid::bigint AS relation, schema.nspname::text AS schema, relation.relname::text AS name,
         COALESCE(option.database, current_database() || '_$$_' || schema.nspname) AS database,
         COALESCE(option.name, relation.relname) AS remote, option.shard, COALESCE(option.managed = 'true', false) AS managed,
         COALESCE(links.others, '') AS linked,
         to_json(ARRAY(
           SELECT above.nspname || '.' || parent.relname FROM pg_partition_ancestors(relation.oid) AS ancestor
             JOIN pg_class AS parent ON parent.oid = ancestor.relid AND parent.oid <> relation.oid
             JOIN pg_namespace AS above ON above.oid = parent.relnamespace)) AS partition_of
    FROM pg_foreign_table AS place
    JOIN pg_foreign_server AS server ON server.oid = place.ftserver AND server.srvname = 'kluster'
    JOIN pg_class AS relation ON relation.oid = place.ftrelid
    JOIN pg_namespace AS schema ON schema.oid = relation.relnamespace
   LEFT JOIN links ON links.own = relation.oid
   CROSS JOIN LATERAL (
           SELECT max(option_value) FILTER (WHERE option_name = 'remote_database') AS database,
                  max(option_value) FILTER (WHERE option_name = 'remote_table') AS name,
                  max(option_value) FILTER (WHERE option_name = 'shard') AS shard,
                  max(option_value) FILTER (WHERE option_name = 'managed') AS managed
             FROM pg_options_to_table(place.ftoptions)) AS option
   WHERE option.shard IS NOT NULL
   ORDER BY relation.oid`;

/** From all databases of the compute node, or from one. */
export async function readShardedTables(
  address: SqlAddress,
  signal: AbortSignal,
  only?: string,
): Promise<readonly ShardedTable[]> {
  const databases = await withPostgres(address, signal, (session) =>
    session.rows(
      `SELECT datname::text FROM pg_database
        WHERE ${admitsManager} AND coalesce(datname = $1::text, ${mayHaveTables}) ORDER BY datname`,
      [only ?? null],
    ),
  );
  const tables: ShardedTable[] = [];
  for (const homeDatabase of databases.map((row) => textOf(row, 'datname'))) {
    tables.push(
      ...(await withPostgres({ ...address, database: homeDatabase }, signal, (session) =>
        readDatabase(session, homeDatabase),
      )),
    );
  }
  return tables;
}

async function readDatabase(session: SqlSession, homeDatabase: string): Promise<readonly ShardedTable[]> {
  const tables = (await session.rows(selectTables, [], overAllTables)).map((row) =>
    parseTable(homeDatabase, row),
  );
  if (tables.every(({ partitionOf }) => partitionOf.length === 0)) return tables;
  const grouped = new Map((await readGroupedPartitions(session)).map((one) => [one.relation, one]));
  return tables.map((table) => {
    const found = grouped.get(table.relation);
    return found === undefined ? table : { ...table, group: { id: found.group, isByHash: found.isByHash } };
  });
}

function parseTable(homeDatabase: string, row: SqlRow): ShardedTable {
  const shard = textOf(row, 'shard');
  const linked = textOf(row, 'linked');
  return {
    homeDatabase,
    schema: textOf(row, 'schema'),
    name: textOf(row, 'name'),
    relation: numberOf(row, 'relation'),
    database: textOf(row, 'database'),
    table: textOf(row, 'remote'),
    shard: shard === 'all' ? shard : Number(shard),
    managed: row['managed'] === true,
    linked: linked === '' ? [] : linked.split(',').map(Number),
    partitionOf: Value.Parse(Type.Array(Type.String()), JSON.parse(textOf(row, 'partition_of'))),
  };
}
