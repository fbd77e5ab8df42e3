import { queryOptions } from '@tanstack/react-query';
import type { ClusterTablesJson, TableJson } from '../../../src/base/client/index.ts';
import { client } from './client.ts';

/** Counters of accesses by table and shard. */
interface Counted {
  readonly at: number;
  readonly accesses: ReadonlyMap<string, number>;
}

export interface ReadTables extends ClusterTablesJson {
  readonly counted: Counted;
  /** Of the answer before; null for the first one. */
  readonly before: Counted | null;
}

/** In ms; the second answer comes soon, because the load is the difference of two answers. */
const secondMs = 2000;
const laterMs = 10_000;

export const tableKey = ({ database, schema, name, shard_id: shard }: TableJson): string =>
  `${String(shard)} ${database}.${schema}.${name}`;

const shardKey = (shard: number): string => String(shard);

export const tablesQuery = (cluster: number) => {
  const queryKey = ['tables', cluster] as const;
  return queryOptions({
    queryKey,
    queryFn: async ({ signal, client: queries }): Promise<ReadTables> => {
      const found = await client.tables(cluster, { signal });
      const accesses = new Map([
        ...found.tables.map((table) => [tableKey(table), table.accesses] as const),
        ...found.shards.map((shard) => [shardKey(shard.shard_id), shard.accesses] as const),
      ]);
      const before = queries.getQueryData<ReadTables>(queryKey)?.counted ?? null;
      return { ...found, counted: { at: Date.now(), accesses }, before };
    },
    refetchInterval: ({ state }) => (state.dataUpdateCount < 2 ? secondMs : laterMs),
  });
};

export const tableDefinitionQuery = (cluster: number, { database, schema, name }: TableJson) =>
  queryOptions({
    queryKey: ['table', cluster, database, schema, name],
    queryFn: ({ signal }) => client.table(cluster, { database, schema, name }, { signal }),
    staleTime: 0,
  });

/** Rows per second. Null while it is unknown, also after a restart of the server, which counts from 0 again. */
function rateOf({ counted, before }: ReadTables, key: string): number | null {
  const [now, then] = [counted.accesses.get(key), before?.accesses.get(key)];
  if (before === null || now === undefined || then === undefined || now < then) return null;
  return ((now - then) * 1000) / Math.max(1, counted.at - before.at);
}

export const tableRate = (tables: ReadTables, table: TableJson): number | null =>
  rateOf(tables, tableKey(table));
export const shardRate = (tables: ReadTables, shard: number): number | null =>
  rateOf(tables, shardKey(shard));
