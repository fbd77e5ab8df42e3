import type { Client } from 'pg';
import type { BenchOptions } from './options.ts';
import { figureTable, roundsOf, type Result } from './page/result.ts';
import { connectTo } from './support/application.ts';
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

/** The sessions stay open, because connecting to the shard would take much of so short a run. */
async function rowsPerSecond(
  byNode: readonly (readonly Client[])[],
  { nodes, clients, rows }: (typeof loads)[number],
  block: number,
): Promise<number> {
  const sessions = byNode.slice(0, nodes).flatMap((all) => all.slice(0, clients));
  const values = rows === 1 ? 'VALUES (1)' : `SELECT generate_series(1, ${String(rows)})`;
  const text = `INSERT INTO with_${String(block)} (n) ${values}`;
  const name = `insert_${String(block)}_${String(rows)}`;
  for (const session of sessions) await session.query(`SET kluster.sequence_block = ${String(block)}`);
  const rateWithin = async (milliseconds: number): Promise<number> => {
    const start = performance.now();
    let inserted = 0;
    await Promise.all(
      sessions.map(async (session) => {
        for (; performance.now() - start < milliseconds; inserted += rows)
          await session.query({ name, text });
      }),
    );
    return (1000 * inserted) / (performance.now() - start);
  };
  await rateWithin(100);
  return rateWithin(600);
}

export async function benchSequences(options: BenchOptions): Promise<Result> {
  return withWorkspace(addresses.machines, async (directory) => {
    const installation = await BenchInstallation.start(directory, addresses);
    await installation.run('create_cluster', { ha_mode: 'no_rep', shards: '1', nodes: '1', comps: '2' });
    const url = await installation.urlOf();
    const [cluster] = await installation.client.clusters();
    const byNode = await Promise.all(
      (cluster?.comps ?? []).map(({ port }) =>
        Promise.all(
          Array.from({ length: 8 }, () => connectTo(Object.assign(new URL(url), { port: String(port) }))),
        ),
      ),
    );
    const session = await connectTo(url);
    for (const table of ['with_0', 'with_100'])
      await session.query(`CREATE TABLE ${table} (id bigserial PRIMARY KEY, n int)`);
    await session.end();
    const seen: Figures[] = [];
    while (seen.length < (options.rounds ?? (options.quick ? 1 : defaultRounds))) {
      const figures: Record<string, number> = {};
      for (const load of loads) {
        const ordered = await rowsPerSecond(byNode, load, 0);
        figures[`${load.name}: rows per second`] = ordered;
        figures[`${load.name}: ÷ with blocks`] = ordered / (await rowsPerSecond(byNode, load, 100));
      }
      seen.push(figures);
    }
    await Promise.all(byNode.flat().map((one) => one.end()));
    const figures = medians(seen);
    report('sequences', figures, { [`${loads[0].name}: ÷ with blocks`]: { atLeast: 0.8 } });
    return {
      table: figureTable(figures, Object.fromEntries(Object.keys(figures).map((name) => [name, name]))),
      method: `${roundsOf(seen.length)} of 0.6 s.`,
    };
  });
}
