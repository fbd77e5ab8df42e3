import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';
import type { BenchOptions } from './options.ts';
import { roundsOf, shown, type Result } from './page/result.ts';
import { connectTo, pgbenchAt } from './support/application.ts';
import { withLimitedStorageNodes } from './support/cpu-limits.ts';
import { BenchInstallation } from './support/installation.ts';
import { medians } from './support/statistics.ts';
import { report, type Figures } from './support/targets.ts';
import { withWorkspace } from './support/workspace.ts';

/** How many more reads a shard serves with its replicas, when the processors of its nodes are the limit. */
const network = '127.0.89';
const addresses = { manager: `${network}.1`, machines: [`${network}.11`] };
const defaultRounds = 3;
/** Low enough that two cores have room for three nodes, the compute node and pgbench. */
const coresOfNode = 0.15;
const clients = 12;
const sources = { primary: 1, replicas: 2, any: 3 } as const;
const targets = { 'any: ÷ primary': { atLeast: 2.5 } };

export async function benchReplicas(options: BenchOptions): Promise<Result> {
  const seconds = options.quick ? 2 : 10;
  return withWorkspace(addresses.machines, async (directory) => {
    const installation = await BenchInstallation.start(directory, addresses);
    await installation.run('create_cluster', { ha_mode: 'rbr', shards: '1', nodes: '3', comps: '1' });
    const url = await installation.urlOf('--application');
    const [pgbench, session] = [await pgbenchAt(url), await connectTo(url)];
    const rate = (source: string, duration: number): Promise<number> =>
      pgbench.rate(['-S', '-M', 'prepared', '-c', String(clients), '-T', String(duration)], {
        PGOPTIONS: `-c kluster.read_from=${source}`,
      });
    await pgbench.initialise();
    await awaitReplicas(session);
    await session.end();
    // Without limits, so that each node soon has the table in its memory.
    await rate('any', Math.ceil(seconds / 3));
    const seen: Figures[] = [];
    await withLimitedStorageNodes(installation, coresOfNode, async () => {
      for (let round = 1; round <= (options.rounds ?? (options.quick ? 1 : defaultRounds)); round += 1)
        seen.push(await measure((source) => rate(source, seconds)));
    });
    const figures = medians(seen);
    report('replicas', figures, targets);
    const rows = Object.entries(sources).map(([source, nodes]) => [
      `\`${source}\``,
      String(nodes),
      shown(figures[`${source}: reads/s`]),
      shown(figures[`${source}: ÷ primary`]),
    ]);
    return {
      table: [['`kluster.read_from`', 'nodes', 'reads/s', '÷ primary'], ...rows],
      method: `${roundsOf(seen.length)} of ${String(seconds)} s; ${String(clients)} clients; ${String(coresOfNode)} cores for each node.`,
    };
  });
}

async function measure(rateOf: (source: string) => Promise<number>): Promise<Figures> {
  const figures: Record<string, number> = {};
  for (const source of Object.keys(sources)) {
    const reads = await rateOf(source);
    figures[`${source}: reads/s`] = reads;
    figures[`${source}: ÷ primary`] = reads / (figures['primary: reads/s'] ?? Number.NaN);
  }
  return figures;
}

async function awaitReplicas(session: Client): Promise<void> {
  const deadline = performance.now() + 60_000;
  for (;;) {
    const { rows } = await session.query(
      'SELECT port, left_out FROM kluster.replicas WHERE left_out IS NOT NULL',
    );
    if (rows.length === 0) return;
    if (performance.now() > deadline) throw new Error(`replicas are left out: ${JSON.stringify(rows)}`);
    await sleep(100);
  }
}
