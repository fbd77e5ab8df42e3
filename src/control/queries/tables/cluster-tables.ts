import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { clusterId } from '../../../base/core/ids.ts';
import type { Shard } from '../../../base/core/model.ts';
import type {
  ClusterTablesJson,
  ShardTablesJson,
  TableDefinitionJson,
  TableJson,
  TableNameJson,
} from '../../../base/core/api/tables-json.ts';
import { readTableUse, type TableUse } from '../../../base/engines/mysql/table-use.ts';
import { readShardedTables, type ShardedTable } from '../../../base/engines/postgres/sharded-tables.ts';
import { readTableDefinition } from '../../../base/engines/postgres/table-definition.ts';
import type { Services } from '../../jobs/services.ts';
import { answeringCompute } from '../answering-compute.ts';
import { mapParallel } from '../doctor/map-parallel.ts';
import { groupsAmong, type GroupOf, immovable } from './tables-to-move.ts';

/** The tables that a shard has, or why it could not be read. */
export interface ReadShard {
  readonly shard: Pick<Shard, 'id' | 'name'>;
  readonly uses: readonly TableUse[];
  readonly error: string | null;
}

const nameOf = ({ homeDatabase, schema, name }: ShardedTable): string => `${homeDatabase}.${schema}.${name}`;

interface PlacedTable {
  readonly table: ShardedTable;
  readonly use: TableUse;
  readonly shard: number;
}

function tablesOf({ shard, uses }: ReadShard, known: readonly ShardedTable[]): readonly PlacedTable[] {
  const byName = new Map(uses.map((use) => [`${use.database}/${use.table}`, use]));
  return known.flatMap((table) => {
    if (table.shard !== 'all' && table.shard !== shard.id) return [];
    const use = byName.get(`${table.database}/${table.table}`);
    return use === undefined ? [] : { table, use, shard: shard.id };
  });
}

function tableJson({ table, use, shard }: PlacedTable, groupOf: GroupOf): TableJson {
  const together = groupOf(table).filter((other) => other !== table && other.shard === table.shard);
  return {
    database: table.homeDatabase,
    schema: table.schema,
    name: table.name,
    shard_id: shard,
    partition_of: table.partitionOf,
    bytes: use.bytes,
    rows: use.rows,
    accesses: use.accesses,
    linked: together.map(nameOf),
    immovable: immovable(table),
  };
}

/** Combines what compute nodes know about tables with what the shards know. */
export function combineTables(
  known: readonly ShardedTable[],
  shards: readonly ReadShard[],
  limit: number,
): ClusterTablesJson {
  const found = shards.map((read) => ({ read, tables: tablesOf(read, known) }));
  const groupOf = groupsAmong(known);
  const sum = (tables: readonly PlacedTable[], key: 'bytes' | 'accesses'): number =>
    tables.reduce((total, { use }) => total + use[key], 0);
  const all = found.flatMap(({ tables }) => tables).toSorted((one, other) => other.use.bytes - one.use.bytes);
  return {
    shards: found.map(({ read: { shard, error }, tables }): ShardTablesJson => ({
      shard_id: shard.id,
      shard_name: shard.name,
      tables: tables.length,
      bytes: sum(tables, 'bytes'),
      accesses: sum(tables, 'accesses'),
      error,
    })),
    tables: all.slice(0, limit).map((table) => tableJson(table, groupOf)),
    complete: all.length <= limit,
  };
}

/**
 * The tables of a cluster by size, from a compute node and from the primaries. A shard that does not answer is left out,
 * with the reason.
 * @throws KlusterError cluster_not_found; engine_sql when no compute node answers
 */
export async function clusterTables(
  services: Pick<Services, 'catalog'>,
  { cluster, limit }: { readonly cluster: number; readonly limit: number },
  signal: AbortSignal,
): Promise<ClusterTablesJson> {
  const { catalog } = services;
  const id = clusterId(cluster);
  const { found, shards } = await catalog.database.read(
    async (sql) => ({
      found: await catalog.clusters.find(sql, id),
      shards: await catalog.shards.list(sql, id),
    }),
    signal,
  );
  if (found === undefined) throw noCluster(cluster);
  const compute = await answeringCompute(services, id, signal);
  const [known, read] = await Promise.all([
    readShardedTables(compute, signal),
    mapParallel(shards, (shard) => readUses(services, shard, signal)),
  ]);
  return combineTables(known, read, limit);
}

/** @throws KlusterError cluster_not_found, no_such_resource; engine_sql when no compute node answers */
export async function tableDefinition(
  services: Pick<Services, 'catalog'>,
  { cluster, ...table }: TableNameJson & { readonly cluster: number },
  signal: AbortSignal,
): Promise<TableDefinitionJson> {
  const { database, clusters } = services.catalog;
  const id = clusterId(cluster);
  if ((await database.read((sql) => clusters.find(sql, id), signal)) === undefined) throw noCluster(cluster);
  const found = await readTableDefinition(await answeringCompute(services, id, signal), table, signal);
  if (found !== undefined) return found;
  const name = `${table.database}.${table.schema}.${table.name}`;
  throw new KlusterError('no_such_resource', `Cluster ${String(cluster)} has no table ${name}`);
}

const noCluster = (cluster: number): KlusterError =>
  new KlusterError('cluster_not_found', `There is no cluster with id ${String(cluster)}`);

async function readUses(
  { catalog }: Pick<Services, 'catalog'>,
  shard: Shard,
  signal: AbortSignal,
): Promise<ReadShard> {
  try {
    const record = await catalog.shardRecords.find(shard.id, signal);
    const primary = record?.nodes.find(({ memberState }) => memberState === 'source');
    if (record === undefined || primary === undefined)
      return { shard, uses: [], error: 'the shard has no primary' };
    return { shard, uses: await record.access.mysql(primary, signal, readTableUse), error: null };
  } catch (error) {
    signal.throwIfAborted();
    return { shard, uses: [], error: errorText(error) };
  }
}
