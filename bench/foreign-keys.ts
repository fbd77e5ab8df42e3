import type { Client } from 'pg';
import type { BenchOptions } from './options.ts';
import { roundsOf, shown, type Result } from './page/result.ts';
import { connectTo } from './support/application.ts';
import { BenchInstallation } from './support/installation.ts';
import { medians } from './support/statistics.ts';
import { report, type Figures } from './support/targets.ts';
import { withWorkspace } from './support/workspace.ts';

/** What a foreign key costs between shards, compared with one within a shard. */
const network = '127.0.66';
const addresses = { manager: `${network}.1`, machines: [`${network}.11`] };
const defaultRounds = 5;
const sizes = {
  full: { referenced: 1000, single: 200, many: 20_000 },
  quick: { referenced: 10, single: 5, many: 100 },
} as const;
type Size = (typeof sizes)[keyof typeof sizes];

export async function benchForeignKeys(options: BenchOptions): Promise<Result> {
  const size = options.quick ? sizes.quick : sizes.full;
  return withWorkspace(addresses.machines, async (directory) => {
    const installation = await BenchInstallation.start(directory, addresses);
    await installation.run('create_cluster', { ha_mode: 'no_rep', shards: '2', nodes: '1', comps: '1' });
    const shards = (await installation.client.clusters())[0]?.shards ?? [];
    const [first, second] = shards.map(({ shard_id: id }) => `WITH (shard = ${String(id)})`);
    if (first === undefined || second === undefined) throw new Error('the cluster lacks a shard');
    const session = await connectTo(await installation.urlOf('--application'));
    const seen: Figures[] = [];
    for (let round = 1; round <= (options.rounds ?? defaultRounds); round += 1) {
      const near = await measure(session, [first, first], size);
      const far = await measure(session, [first, second], size);
      const ofRound = Object.entries(far).flatMap(([name, ms]) => [
        [`${name}: between shards, ms`, ms] as const,
        [`${name}: ÷ within a shard`, ms / (near[name] ?? Number.NaN)] as const,
      ]);
      seen.push(Object.fromEntries(ofRound));
    }
    await session.end();
    const figures = medians(seen);
    report('foreign-keys', figures, {});
    const rows = ['insert one row', 'insert many rows', 'delete all with CASCADE'].map((name) => [
      name,
      shown(figures[`${name}: between shards, ms`]),
      shown(figures[`${name}: ÷ within a shard`]),
    ]);
    return {
      table: [['statement', 'between shards, ms', '÷ within a shard'], ...rows],
      method: `${roundsOf(seen.length)}; ${shown(size.many)} rows refer to ${shown(size.referenced)}.`,
    };
  });
}

/** Milliseconds for each statement. */
async function measure(
  session: Client,
  places: readonly [string, string],
  { referenced, single, many }: Size,
): Promise<Figures> {
  const timed = async (times: number, statement: string, values: readonly number[] = []): Promise<number> => {
    const begun = performance.now();
    for (let turn = 0; turn < times; turn += 1) await session.query(statement, [...values]);
    return (performance.now() - begun) / times;
  };
  await session.query(`CREATE TABLE customer (id int PRIMARY KEY) ${places[0]};
    CREATE TABLE purchase (id serial PRIMARY KEY, customer int REFERENCES customer ON DELETE CASCADE) ${places[1]}`);
  await session.query('INSERT INTO customer SELECT generate_series(1, $1::int)', [referenced]);
  const fill = 'INSERT INTO purchase (customer) SELECT 1 + n % $1::int FROM generate_series(1, $2::int) AS n';
  const figures = {
    'insert one row': await timed(single, 'INSERT INTO purchase (customer) VALUES (1)'),
    'insert many rows': await timed(1, fill, [referenced, many]),
    'delete all with CASCADE': await timed(1, 'DELETE FROM customer'),
  };
  await session.query('DROP TABLE purchase, customer');
  return figures;
}
