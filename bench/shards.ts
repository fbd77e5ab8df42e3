import { readFile } from 'node:fs/promises';
import { steadySeconds } from '../test/support/pgbench.ts';
import { Terminal } from '../test/support/tpcc/terminal.ts';
import { lookupRate, prepareLookups } from './distributed/lookups.ts';
import { figureOf } from './distributed/part.ts';
import { alternate, type Runs, type Timing } from './distributed/rounds.ts';
import { addresses, createCluster } from './distributed/servers.ts';
import { runTerminals } from './distributed/tpcc-drivers.ts';
import { orderRate, OrderSystem } from './distributed/tpcc.ts';
import { statFields, ticksPerSecond } from './idle/process-usage.ts';
import type { BenchOptions } from './options.ts';
import { roundsOf, shown, type Result } from './page/result.ts';
import { limitStorageNodes, withLimitedStorageNodes } from './support/cpu-limits.ts';
import { BenchInstallation } from './support/installation.ts';
import { median } from './support/statistics.ts';
import { report, type Figures } from './support/targets.ts';
import { withWorkspace } from './support/workspace.ts';

/** The same rows and clients on clusters with more and more shards, each of which has the same share of a core. */
const most = 4;
const counts = [1, 2, most];
/** Four shards leave enough of two cores to the compute node and the clients. */
const cores = 0.1;
/** All rows fit into one shard's cache. */
const cacheMegabytes = 256;
const partitions = 4;
const clients = 16;
/** These transactions of each client open its connections to the shards, and prepare its statements. */
const turnsWithoutLimit = 15;
const sizes = {
  full: { warehouses: 16, items: 2000, customers: 60 },
  quick: { warehouses: 4, items: 200, customers: 30 },
};

const nameOf = (shards: number): string => `${String(shards)} shard${shards === 1 ? '' : 's'}`;
const growthOf = (what: string, shards: number): string => figureOf(what, `${nameOf(shards)} ÷ ${nameOf(1)}`);
const useOf = (what: string, shards: number): string => figureOf(what, `${nameOf(shards)}, % of their limit`);

type Run = (seconds: number) => Promise<number>;

interface Cluster {
  readonly shards: number;
  /** Of its storage nodes. */
  readonly pids: readonly number[];
  readonly lookups: Run;
  readonly orders: OrderSystem;
}

async function prepare(installation: BenchInstallation, shards: number, quick: boolean): Promise<Cluster> {
  const subject = await createCluster(installation, nameOf(shards), shards, { megabytes: cacheMegabytes });
  const { clusters } = await installation.client.status();
  const own = clusters.find((cluster) => cluster.shards.length === shards)?.shards ?? [];
  return {
    shards,
    pids: own.flatMap(({ nodes }) => nodes.flatMap(({ pid }) => pid ?? [])),
    lookups: await prepareLookups(subject, partitions),
    orders: await OrderSystem.load(subject, quick ? sizes.quick : sizes.full),
  };
}

async function cpuSeconds(pids: readonly number[]): Promise<number> {
  const stats = await Promise.all(pids.map((pid) => readFile(`/proc/${String(pid)}/stat`, 'utf8')));
  return stats.map(statFields).reduce((sum, field) => sum + field(14) + field(15), 0) / ticksPerSecond;
}

/** Also tells whether the shards were the bottleneck. */
async function growth(what: string, runOf: ReadonlyMap<Cluster, Run>, timing: Timing): Promise<Figures> {
  const runs: Runs = new Map();
  const uses = new Map<string, number[]>();
  for (const [{ shards, pids }, run] of runOf) {
    const used: number[] = [];
    uses.set(useOf(what, shards), used);
    runs.set(figureOf(what, nameOf(shards)), async (seconds) => {
      const [before, begun] = [await cpuSeconds(pids), performance.now()];
      const rate = await run(seconds);
      const allowed = (shards * cores * (performance.now() - begun)) / 1000;
      if (seconds === timing.seconds) used.push((100 * ((await cpuSeconds(pids)) - before)) / allowed);
      return rate;
    });
  }
  const ratios = counts.map(
    (shards) =>
      [growthOf(what, shards), [figureOf(what, nameOf(shards)), figureOf(what, nameOf(1))]] as const,
  );
  const figures = await alternate(runs, timing, Object.fromEntries(ratios));
  return { ...figures, ...Object.fromEntries([...uses].map(([name, used]) => [name, median(used)])) };
}

/** The sessions stay open between the runs: a limited shard needs long to accept them. */
async function withTerminals<T>(
  [cluster, ...others]: readonly Cluster[],
  work: (runOf: ReadonlyMap<Cluster, Run>) => Promise<T>,
): Promise<T> {
  if (cluster === undefined) return work(new Map());
  const { orders } = cluster;
  return orders.schema.withSessions(clients, async (sessions) => {
    const terminals = sessions.map((session, number) => new Terminal(session, orders.size, number));
    for (let turn = 0; turn < turnsWithoutLimit; turn += 1)
      await Promise.all(terminals.map((terminal) => terminal.next()));
    const run: Run = async (seconds) => orders.count(await runTerminals(terminals, seconds));
    return withTerminals(others, (rest) => work(new Map([[cluster, run], ...rest])));
  });
}

export function benchShards({ rounds = 3, quick }: BenchOptions): Promise<Result> {
  const seconds = quick ? { lookups: 1, orders: 2 } : { lookups: 10, orders: 10 };
  return withWorkspace(addresses.machines, async (directory) => {
    const installation = await BenchInstallation.start(directory, addresses);
    const clusters: Cluster[] = [];
    for (const shards of counts) clusters.push(await prepare(installation, shards, quick));
    const lookups = new Map(clusters.map((cluster) => [cluster, cluster.lookups]));
    const [figures, faults] = await withTerminals(clusters, (orders) =>
      withLimitedStorageNodes(installation, cores, async () => {
        const measured = {
          ...(await growth(lookupRate, lookups, { rounds, seconds: seconds.lookups })),
          ...(await growth(orderRate, orders, { rounds, seconds: seconds.orders })),
        };
        await limitStorageNodes(installation, 0);
        return [
          measured,
          await Promise.all(clusters.map((cluster) => cluster.orders.faults('own'))),
        ] as const;
      }),
    );
    report('shards', figures, {});
    const cells = (what: string, shards: number): readonly string[] => [
      `${shown(figures[figureOf(what, nameOf(shards))])} (${shown(figures[growthOf(what, shards)])})`,
      shown(figures[useOf(what, shards)]),
    ];
    return {
      table: [
        ['shards', lookupRate, '% of the limit used', 'TPC-C, tpmC', '% of the limit used'],
        ...counts.map((shards) => [
          String(shards),
          ...cells(lookupRate, shards),
          ...cells(orderRate, shards),
        ]),
      ],
      method: `${roundsOf(rounds)} of ${String(seconds.lookups)} s for lookups, of which the last ${String(steadySeconds)} count, and ${String(seconds.orders)} s for TPC-C; ${String(cores)} cores for each shard.`,
      headline: `${String(most)} shards with a CPU quota each run TPC-C ${shown(figures[growthOf(orderRate, most)])} times as fast as one`,
      faults: faults.flat(),
    };
  });
}
