import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';
import type { BenchOptions } from './options.ts';
import { figureTable, roundsOf, type Result } from './page/result.ts';
import { definitions, scripts, type Layout } from './orders/workload.ts';
import { connectTo, pgbenchAt } from './support/application.ts';
import { BenchInstallation } from './support/installation.ts';
import { medians } from './support/statistics.ts';
import { report, type Figures } from './support/targets.ts';
import { withWorkspace } from './support/workspace.ts';

/** An order system with ten warehouses on one shard and on two, and reports over its partitions. */
const network = '127.0.64';
const addresses = { manager: `${network}.1`, machines: [`${network}.11`] };
const defaultRounds = 3;
const clients = 16;
/** In ms; for the replicas, which would slow the next measurement. */
const settleMs = 1000;
const sizes = { full: { items: 20_000, seconds: 4 }, quick: { items: 200, seconds: 3 } } as const;

/** The second form of each report has the same result, but `OFFSET 0` makes the compute node read all rows. */
const reports = {
  'sums by group': (table: string) => `SELECT quantity, count(*), avg(i) FROM ${table} GROUP BY quantity`,
  'first ten rows': (table: string) => `SELECT * FROM ${table} ORDER BY quantity, w, i LIMIT 10`,
};

export async function benchOrders(options: BenchOptions): Promise<Result> {
  const { items, seconds } = options.quick ? sizes.quick : sizes.full;
  return withWorkspace(addresses.machines, async (directory) => {
    const installation = await BenchInstallation.start(directory, addresses);
    await installation.run('create_cluster', { ha_mode: 'rbr', shards: '2', nodes: '3', comps: '1' });
    const url = await installation.urlOf('--application');
    const [session, pgbench] = [await connectTo(url), await pgbenchAt(url)];
    const one = await prepare(session, directory, { schema: 'one', shards: [1, 1], items });
    const two = await prepare(session, directory, { schema: 'two', shards: [1, 2], items });
    const rate = async (files: readonly string[]): Promise<number> => {
      await sleep(settleMs);
      const run = [`--client=${String(clients)}`, `--time=${String(seconds)}`, '--max-tries=10'];
      return pgbench.rate([...run, '--protocol=prepared', ...files]);
    };
    const seen: Figures[] = [];
    for (let round = 0; round <= (options.rounds ?? defaultRounds); round += 1) {
      const [onOne, onTwo] = [await rate(one), await rate(two)];
      const rates = { 'one shard, 1/s': onOne, 'two shards, 1/s': onTwo, 'two shards ÷ one': onTwo / onOne };
      // The first round fills caches.
      if (round > 0) seen.push({ ...rates, ...(await measureReports(session)) });
    }
    await session.end();
    report('orders', medians(seen), { 'two shards ÷ one': { atLeast: 0.8 } });
    const table = figureTable(medians(seen), {
      'transactions per second, one shard': 'one shard, 1/s',
      'transactions per second, two shards': 'two shards, 1/s',
      'sums by group, speed ÷ without pushdown': 'sums by group: speed ÷ without the help of the shards',
      'first ten rows, speed ÷ without pushdown': 'first ten rows: speed ÷ without the help of the shards',
    });
    return { table, method: `${roundsOf(seen.length)}.` };
  });
}

/** Creates the tables and the scripts. @returns the arguments that name the scripts */
async function prepare(session: Client, directory: string, layout: Layout): Promise<readonly string[]> {
  for (const statement of definitions(layout)) await session.query(statement);
  return Promise.all(
    scripts(layout).map(async ({ name, weight, text }) => {
      const file = join(directory, `${layout.schema}-${name}.sql`);
      await writeFile(file, text);
      return `--file=${file}@${String(weight)}`;
    }),
  );
}

async function measureReports(session: Client): Promise<Figures> {
  const figures: Record<string, number> = {};
  const timed = async (statement: string): Promise<number> => {
    const begun = performance.now();
    await session.query(statement);
    return performance.now() - begun;
  };
  await sleep(settleMs);
  for (const [name, query] of Object.entries(reports)) {
    const onShards = await timed(query('two.stock'));
    const onComputeNode = await timed(query('(SELECT * FROM two.stock OFFSET 0) AS s'));
    figures[`${name}, ms`] = onShards;
    figures[`${name}: speed ÷ without the help of the shards`] = onComputeNode / onShards;
  }
  return figures;
}
