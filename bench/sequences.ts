import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { BenchOptions } from './options.ts';
import { figureTable, roundsOf, type Result } from './page/result.ts';
import { connectTo, pgbenchAt } from './support/application.ts';
import { BenchInstallation } from './support/installation.ts';
import { medians } from './support/statistics.ts';
import { report, type Figures } from './support/targets.ts';
import { withWorkspace } from './support/workspace.ts';

/** What the order of a sequence's values costs: inserts through one and two compute nodes, beside those with blocks. */
const network = '127.0.165';
const addresses = { manager: `${network}.1`, machines: [`${network}.11`] };
const defaultRounds = 3;
const loads = [
  { name: 'single rows, one node, 1 client', nodes: 1, clients: 1, rows: 1 },
  { name: 'single rows, one node, 8 clients', nodes: 1, clients: 8, rows: 1 },
  { name: 'single rows, two nodes, 2 clients', nodes: 2, clients: 1, rows: 1 },
  { name: 'single rows, two nodes, 8 clients', nodes: 2, clients: 4, rows: 1 },
  { name: '10,000 rows, one node', nodes: 1, clients: 1, rows: 10_000 },
  { name: '10,000 rows, two nodes', nodes: 2, clients: 1, rows: 10_000 },
] as const;

async function rowsPerSecond(
  urls: readonly URL[],
  { nodes, clients, rows }: (typeof loads)[number],
  { script, block }: { readonly script: string; readonly block: number },
): Promise<number> {
  const values = rows === 1 ? 'VALUES (1)' : `SELECT generate_series(1, ${String(rows)})`;
  await writeFile(script, `INSERT INTO with_${String(block)} (n) ${values}`);
  const rates = await Promise.all(
    urls.slice(0, nodes).map(async (url) =>
      (await pgbenchAt(url)).rate(
        [`--client=${String(clients)}`, '--time=1', '--protocol=prepared', `--file=${script}`],
        {
          PGSSLMODE: 'disable',
          PGOPTIONS: `-c kluster.sequence_block=${String(block)}`,
        },
      ),
    ),
  );
  return rows * rates.reduce((sum, rate) => sum + rate);
}

export async function benchSequences(options: BenchOptions): Promise<Result> {
  return withWorkspace(addresses.machines, async (directory) => {
    const installation = await BenchInstallation.start(directory, addresses);
    await installation.run('create_cluster', { ha_mode: 'no_rep', shards: '1', nodes: '1', comps: '2' });
    const url = await installation.urlOf();
    const [cluster] = await installation.client.clusters();
    const urls = (cluster?.comps ?? []).map(({ port }) =>
      Object.assign(new URL(url), { port: String(port) }),
    );
    const session = await connectTo(url);
    for (const table of ['with_0', 'with_100'])
      await session.query(`CREATE TABLE ${table} (id bigserial PRIMARY KEY, n int)`);
    await session.end();
    const script = join(directory, 'insert.sql');
    const seen: Figures[] = [];
    while (seen.length < (options.rounds ?? (options.quick ? 1 : defaultRounds))) {
      const figures: Record<string, number> = {};
      for (const load of loads) {
        const ordered = await rowsPerSecond(urls, load, { script, block: 0 });
        figures[`${load.name}: rows per second`] = ordered;
        figures[`${load.name}: ÷ with blocks`] =
          ordered / (await rowsPerSecond(urls, load, { script, block: 100 }));
      }
      seen.push(figures);
    }
    const figures = medians(seen);
    report('sequences', figures, { [`${loads[0].name}: ÷ with blocks`]: { atLeast: 0.8 } });
    return {
      table: figureTable(figures, Object.fromEntries(Object.keys(figures).map((name) => [name, name]))),
      method: `${roundsOf(seen.length)} of 1 s.`,
    };
  });
}
