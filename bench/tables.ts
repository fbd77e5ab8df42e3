import { join } from 'node:path';
import type { Client } from 'pg';
import type { BenchOptions } from './options.ts';
import { shown, type Result } from './page/result.ts';
import { createPlainCluster, withSessions } from './support/clusters.ts';
import { BenchInstallation } from './support/installation.ts';
import { report, type Figures } from './support/targets.ts';
import { withWorkspace } from './support/workspace.ts';
import { timeAfterCommits } from '../test/support/time-after-commits.ts';

/** How the time of jobs grows with the number of tables. */

const addresses = { manager: '127.0.24.160', machines: ['127.0.24.161'] };
const layout = { shards: '2', comps: '1' };
const tablesAtOnce = 10;
const growth = 10;
const mostGrowth = 12;

export async function benchTables(options: BenchOptions): Promise<Result> {
  const few = options.quick ? tablesAtOnce : 500;
  const small = await secondsWith(few);
  const large = await secondsWith(few * growth);
  const names = Object.keys(small);
  const ratios = Object.fromEntries(
    names.map((name) => [name, (large[name] ?? Number.NaN) / (small[name] ?? Number.NaN)]),
  );
  report('tables', ratios, Object.fromEntries(names.map((name) => [name, { atMost: mostGrowth }])));
  return {
    table: [
      ['what', `${shown(few)} tables, s`, `${shown(few * growth)} tables, s`, 'ratio'],
      ...names.map((name) => [name, shown(small[name]), shown(large[name]), shown(ratios[name])]),
    ],
    method: 'Two shards without replicas. Each table has a `serial` key, a unique column and one row.',
  };
}

function secondsWith(count: number): Promise<Figures> {
  return withWorkspace(addresses.machines, async (directory) => {
    const installation = await BenchInstallation.start(directory, addresses);
    const figures: Record<string, number> = {};
    const timed = async (name: string, work: () => Promise<unknown>): Promise<void> => {
      const began = performance.now();
      await work();
      figures[name] = (performance.now() - began) / 1000;
      console.error(`${String(count)} tables: ${name}: ${shown(figures[name])} s`);
    };
    const cluster = await createPlainCluster(installation, layout);
    const copy = await createPlainCluster(installation, layout);
    const onEach = (id: string, nodes: number, work: typeof createTables): Promise<unknown> =>
      withSessions(installation, { cluster: id, count: nodes }, (sessions) =>
        Promise.all(sessions.map((session) => work(session, count))),
      );
    await timed('create and fill', () => onEach(cluster, 1, createTables));
    await installation.run('create_backup_storage', {
      name: 'bench',
      stype: 'LOCAL',
      path: join(directory, 'vault'),
    });
    await timed('back up', () => installation.run('manual_backup_cluster', { cluster_id: cluster }));
    const time = await timeAfterCommits();
    await timed('restore', () =>
      installation.run('cluster_restore', {
        src_cluster_id: cluster,
        dst_cluster_id: copy,
        restore_time: time,
      }),
    );
    await timed('add a compute node', () =>
      installation.run('add_comps', { cluster_id: cluster, comps: '1' }),
    );
    await timed('list for the console', async () => {
      const { shards } = await installation.client.tables(Number(cluster));
      const found = shards.reduce((sum, { tables }) => sum + tables, 0);
      if (found !== count) throw new Error(`${String(found)} of ${String(count)} tables are listed`);
    });
    await onEach(copy, 1, checkTables);
    await onEach(cluster, 2, checkTables);
    return figures;
  });
}

async function createTables(session: Client, count: number): Promise<void> {
  for (let first = 0; first < count; first += tablesAtOnce) {
    const numbers = Array.from({ length: tablesAtOnce }, (_, index) => String(first + index));
    await session.query(
      numbers.map((n) => `CREATE TABLE t${n} (id serial PRIMARY KEY, n int UNIQUE)`).join(';'),
    );
    await session.query(numbers.map((n) => `INSERT INTO t${n} (n) VALUES (${n})`).join(';'));
  }
}

async function checkTables(session: Client, count: number): Promise<void> {
  for (let number = 0; number < count; number += 1) {
    const { rows } = await session.query<{ n: number }>(`SELECT n FROM t${String(number)}`);
    if (rows.length !== 1 || rows[0]?.n !== number)
      throw new Error(`table t${String(number)} has other rows`);
  }
}
