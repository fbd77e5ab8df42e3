import { lookupRate, measureLookups } from './distributed/lookups.ts';
import { figureOf, ratioToPeer, resultOf, type Part } from './distributed/part.ts';
import { names, withServers } from './distributed/servers.ts';
import { measureTpcc, orderRate } from './distributed/tpcc.ts';
import { tpchQueries } from './distributed/tpch-sources.ts';
import { measureTpch, tpchMean } from './distributed/tpch.ts';
import { measureTransfers } from './distributed/transfers.ts';
import type { BenchOptions } from './options.ts';
import { shown, type Result } from './page/result.ts';
import { tableText } from './page/sections.ts';

/** Distributed tables beside one PostgreSQL, and beside the server of `--peer`. */

export const benchTpcc = (options: BenchOptions): Promise<Result> =>
  withServers(options.peer, async (servers) => {
    const tpcc = await measureTpcc(servers, options);
    const lookups = await measureLookups(servers, options);
    return resultOf('tpcc', servers, [tpcc, lookups, await measureTransfers(servers, options)]);
  });

export async function benchTpch(options: BenchOptions): Promise<Result> {
  const queries = await tpchQueries(options.only);
  return withServers(options.peer, async (servers) => {
    const tpch = await measureTpch(servers, queries, options);
    console.error(`\n${tableText(tpch.details)}\n`);
    return resultOf('tpch', servers, [tpch]);
  });
}

/** Both on the same servers. */
export async function benchDistributed(options: BenchOptions): Promise<Result> {
  const queries = await tpchQueries(options.only);
  return withServers(options.peer, async (servers) => {
    const lookups = await measureLookups(servers, options);
    const transfers = await measureTransfers(servers, options);
    const tpch = await measureTpch(servers, queries, options);
    // It comes last, because it leaves work for autovacuum and for the purge of InnoDB.
    const tpcc = await measureTpcc(servers, options);
    const { kluster, peer } = servers;
    const [orders, keys] = [tpcc.figures[ratioToPeer(orderRate)], lookups.figures[ratioToPeer(lookupRate)]];
    const rates =
      peer === undefined
        ? `${tpcc.cell(kluster)} tpmC in TPC-C`
        : `TPC-C ${shown(orders)} and lookups ${shown(keys)} times as fast as ${peer.title}`;
    const besidePlain = ({ figures }: Part, what: string): string =>
      `${shown(figures[figureOf(what, kluster.name)])}, one PostgreSQL ${shown(figures[figureOf(what, names.postgres)])}`;
    const losses =
      `TPC-C, tpmC: ${besidePlain(tpcc, orderRate)}. Lookups a second: ${besidePlain(lookups, lookupRate)}. Transfers over two shards keep ${transfers.cell(kluster)} of the rate on one` +
      (peer?.kind === 'citus' ? `, with Citus ${transfers.cell(peer)}` : '');
    return {
      ...resultOf('distributed', servers, [tpcc, tpch, lookups, transfers]),
      details: tpch.details,
      headline: `${rates}; TPC-H takes ${shown(tpch.figures[figureOf(tpchMean, kluster.name)])} times as long as on PostgreSQL. ${losses}`,
    };
  });
}
