import type { Client } from 'pg';
import type { BenchOptions } from './options.ts';
import { roundsOf, shown, type Result } from './page/result.ts';
import { connectTo } from './support/application.ts';
import { BenchInstallation } from './support/installation.ts';
import { medians } from './support/statistics.ts';
import { report, type Figures } from './support/targets.ts';
import { withWorkspace } from './support/workspace.ts';

/** What the room for NaN and the infinities costs a table that has none, and what a packed column costs. */
const network = '127.0.66';
const addresses = { manager: `${network}.1`, machines: [`${network}.11`] };
const defaultRounds = 7;
const wideColumns = 300;

/** A statement, and the one that it is compared with. */
type Pair = readonly [string, string];

const onBothTables = (statement: string): Pair => [
  statement.replace('$table', 'with_room'),
  statement.replace('$table', 'without_room'),
];
const onBothColumns = (statement: string): Pair => [
  statement.replaceAll('$column', `c${String(wideColumns)}`),
  statement.replaceAll('$column', 'c1'),
];

const ofRoom: Readonly<Record<string, Pair>> = {
  'read 10,000 rows': onBothTables('SELECT * FROM $table WHERE id <= 10000'),
  'update 10,000 rows': onBothTables('UPDATE $table SET price = price + 1 WHERE id <= 10000'),
  'compare dates': onBothTables('SELECT count(*) FROM $table WHERE sent < due'),
  'sum of a column': onBothTables('SELECT sum(price) FROM $table'),
  'sum of products': onBothTables('SELECT sum(price * (1 - discount)) FROM $table'),
  'count by year': onBothTables('SELECT extract(year FROM sent), count(*) FROM $table GROUP BY 1'),
};
const ofPacks: Readonly<Record<string, Pair>> = {
  'search a packed column': onBothColumns("SELECT count(*) FROM wide WHERE $column = 'none'"),
  'update it in 1,000 rows': onBothColumns("UPDATE wide SET $column = $column || 'x' WHERE id <= 1000"),
};

async function load(session: Client, rows: number): Promise<void> {
  for (const [table, setting] of Object.entries({ without_room: 'off', with_room: 'on' })) {
    await session.query(`SET kluster.special_values = ${setting};
      CREATE TABLE ${table} (id int PRIMARY KEY, price numeric(15,2), discount numeric(15,2), sent date, due date, note varchar(80))`);
    await session.query(
      `INSERT INTO ${table} SELECT n, n * 0.37, n % 10 * 0.01, date '2020-01-01' + n % 2500, date '2020-01-01' + n % 2400, md5(n::text)
         FROM generate_series(1, $1::int) AS n`,
      [rows],
    );
  }
  const names = Array.from(
    { length: wideColumns },
    (_, at) => `c${String(at + 1)} text DEFAULT 'some words'`,
  );
  await session.query(`CREATE TABLE wide (id int PRIMARY KEY, ${names.join(', ')})`);
  await session.query('INSERT INTO wide (id) SELECT generate_series(1, $1::int / 100)', [rows]);
  await session.query('ANALYZE');
}

async function measure(session: Client): Promise<Figures> {
  const timed = async (statement: string): Promise<number> => {
    const begun = performance.now();
    await session.query(statement);
    return performance.now() - begun;
  };
  const figures: Record<string, number> = {};
  for (const [name, [own, plain]] of Object.entries({ ...ofRoom, ...ofPacks })) {
    const ms = await timed(own);
    figures[`${name}, ms`] = ms;
    figures[name] = ms / (await timed(plain));
  }
  const { rows } = await session.query<{ ratio: number }>(
    "SELECT pg_table_size('with_room')::float8 / pg_table_size('without_room') AS ratio",
  );
  return { ...figures, size: rows[0]?.ratio ?? Number.NaN };
}

export async function benchLayouts(options: BenchOptions): Promise<Result> {
  const rows = options.quick ? 1000 : 1_000_000;
  return withWorkspace(addresses.machines, async (directory) => {
    const installation = await BenchInstallation.start(directory, addresses);
    await installation.run('create_cluster', { ha_mode: 'no_rep', shards: '1', nodes: '1', comps: '1' });
    const session = await connectTo(await installation.urlOf('--application'));
    await load(session, rows);
    const seen: Figures[] = [];
    while (seen.length < (options.rounds ?? defaultRounds)) seen.push(await measure(session));
    await session.end();
    const figures = medians(seen);
    report('layouts', figures, Object.fromEntries(Object.keys(ofRoom).map((name) => [name, { atMost: 1 }])));
    const lines = (pairs: object): string[][] =>
      Object.keys(pairs).map((name) => [name, shown(figures[`${name}, ms`]), shown(figures[name])]);
    return {
      table: [
        ['what', 'ms', '÷ plain columns'],
        ...lines(ofRoom),
        ['size of the table', '', shown(figures['size'])],
        ...lines(ofPacks),
      ],
      method: `${roundsOf(seen.length)}; ${shown(rows)} rows, and ${shown(rows / 100)} with ${shown(wideColumns)} texts.`,
    };
  });
}
