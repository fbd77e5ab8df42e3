import { chown, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { createConnection } from 'mysql2/promise';
import { engineUser } from '../src/base/engines/installation/installation.ts';
import { startPostgresIn, type PostgresServer } from '../test/support/postgres-process.ts';
import { changes, inBlock, kinds, tables, truncation } from './migrations/changes.ts';
import { Writers } from './migrations/writers.ts';
import type { BenchOptions } from './options.ts';
import { roundsOf, shown, type Result } from './page/result.ts';
import { connectTo, loginAt } from './support/application.ts';
import { BenchInstallation } from './support/installation.ts';
import { medians } from './support/statistics.ts';
import { report, type Figures, type Targets } from './support/targets.ts';
import { withWorkspace } from './support/workspace.ts';

/** How long changes of a large table take, and how long they make writes wait, beside PostgreSQL. */
const network = '127.0.68';
const addresses = { manager: `${network}.1`, machines: [`${network}.11`] };
const plainAt = { hostaddr: '127.0.0.1', port: 26_800 };
const sizes = { full: [200_000, 2_000_000], quick: [3000] } as const;
const rowsAtOnce = 100_000;
const all = [...changes, truncation];
const copyRatio = 'in a block ÷ copy by MySQL';

const nameOf = (subject: string, rows: number, figure: string): string =>
  `${subject}, ${shown(rows)} rows: ${figure}`;

export async function benchMigrations(options: BenchOptions): Promise<Result> {
  const counts = options.quick ? sizes.quick : sizes.full;
  return withWorkspace(addresses.machines, async (directory) => {
    const installation = await BenchInstallation.start(directory, addresses);
    await installation.run('create_cluster', { ha_mode: 'no_rep', shards: '1', nodes: '1', comps: '2' });
    const [nodes, plain] = [await computeNodes(installation), await startPlain(join(directory, 'plain'))];
    const shard = await installation.urlOf('--shard');
    const seen: Figures[] = [];
    for (let round = 1; round <= (options.rounds ?? 1); round += 1) {
      const figures: Record<string, number> = {};
      for (const rows of counts) {
        const subjects = {
          Kluster: await measure(nodes, rows, () => copyAtShard(shard)),
          PostgreSQL: await measure([urlOf(plain), urlOf(plain)], rows),
        };
        for (const [subject, measured] of Object.entries(subjects))
          for (const [figure, value] of Object.entries(measured))
            figures[nameOf(subject, rows, figure)] = value;
      }
      seen.push(figures);
    }
    await plain.stop();
    report('migrations', medians(seen), targetsOf(counts));
    return {
      table: tableOf(medians(seen), counts),
      method: methodOf(seen, counts),
      headline: headlineOf(medians(seen), Math.max(...counts)),
    };
  });
}

async function computeNodes(installation: BenchInstallation): Promise<readonly URL[]> {
  const url = await installation.urlOf('--application');
  const { clusters } = await installation.client.status();
  return (clusters[0]?.comps ?? []).map(({ port }) => Object.assign(new URL(url), { port: String(port) }));
}

async function startPlain(directory: string): Promise<PostgresServer> {
  const { uid, gid } = await engineUser();
  await mkdir(directory);
  await chown(directory, uid, gid);
  return startPostgresIn(directory, plainAt, { parameters: ['fsync=on'] });
}

const urlOf = ({ address: { user, password, hostaddr, port } }: PostgresServer): URL =>
  new URL(`postgres://${user}:${encodeURIComponent(password)}@${hostaddr}:${String(port)}`);

/** The first server gets the statements, and each has a writer. */
async function measure(
  servers: readonly URL[],
  rows: number,
  copy?: () => Promise<number>,
): Promise<Figures> {
  const [session, ...others] = await Promise.all(
    [...servers.slice(0, 1), ...servers].map((url) => connectTo(url)),
  );
  if (session === undefined || others.length < 2) throw new Error('the cluster lacks a compute node');
  session.on('notice', ({ message, detail }) => console.error(`${message ?? ''}. ${detail ?? ''}`));
  await session.query(tables);
  for (let first = 1; first <= rows; first += rowsAtOnce)
    await session.query(
      `INSERT INTO item SELECT id, 0, 1 + id % $3, id, id, 'item ' || id FROM generate_series($1::int, $2::int) AS id`,
      [first, Math.min(first + rowsAtOnce - 1, rows), kinds],
    );
  const writers = new Writers(others, rows);
  const figures: Record<string, number> = {};
  for (const change of all) {
    if (change === truncation) {
      figures['lost writes'] = await writers.lost(session);
      if (copy !== undefined)
        figures[copyRatio] = (figures[`${inBlock.title}, time`] ?? Number.NaN) / (await copy());
    }
    const { time, wait } = await writers.during(() => session.query(change.statement));
    figures[`${change.title}, time`] = time;
    figures[`${change.title}, wait`] = wait;
  }
  await session.query('DROP TABLE item, kind');
  await Promise.all([session, ...others].map((client) => client.end()));
  return { ...figures, 'failed writes': writers.failed };
}

/** In ms. */
async function copyAtShard(shard: URL): Promise<number> {
  const mysql = await createConnection({ ...loginAt(shard), allowPublicKeyRetrieval: true });
  const begun = performance.now();
  await mysql.query('ALTER TABLE `postgres_$$_public`.item FORCE, ALGORITHM = COPY');
  const time = performance.now() - begun;
  await mysql.end();
  return time;
}

function targetsOf(counts: readonly number[]): Targets {
  const bounds = [
    ...all.flatMap(({ title, bounds: of }) =>
      Object.entries(of).map(([kind, ms]) => [`${title}, ${kind}`, ms] as const),
    ),
    [copyRatio, 5] as const,
    ['lost writes', 0] as const,
  ];
  return Object.fromEntries(
    counts.flatMap((rows) =>
      bounds.map(([figure, atMost]) => [nameOf('Kluster', rows, figure), { atMost }] as const),
    ),
  );
}

function tableOf(figures: Figures, counts: readonly number[]): Result['table'] {
  const columns = counts.flatMap((rows) => ['Kluster', 'PostgreSQL'].map((subject) => ({ subject, rows })));
  return [
    [
      'ms: longest wait of a write (the statement)',
      ...columns.map(({ subject, rows }) => `${subject}, ${shown(rows)} rows`),
    ],
    ...all.map(({ title }) => [
      title,
      ...columns.map(({ subject, rows }) => {
        const cell = (kind: string): string => shown(figures[nameOf(subject, rows, `${title}, ${kind}`)]);
        return `${cell('wait')} (${cell('time')})`;
      }),
    ]),
  ];
}

function headlineOf(figures: Figures, rows: number): string {
  const ms = (subject: string, kind: string): string =>
    `${shown(figures[nameOf(subject, rows, `\`int\` to \`bigint\`, ${kind}`)])} ms`;
  return (
    `${ms('Kluster', 'time')} for ${shown(rows)} rows, PostgreSQL ${ms('PostgreSQL', 'time')}; ` +
    `writes wait ${ms('Kluster', 'wait')}, on PostgreSQL ${ms('PostgreSQL', 'wait')}`
  );
}

function methodOf(seen: readonly Figures[], counts: readonly number[]): string {
  const total = (figure: string): string =>
    shown(
      seen
        .flatMap((round) => counts.map((rows) => round[nameOf('Kluster', rows, figure)] ?? Number.NaN))
        .reduce((a, b) => a + b),
    );
  const ratios = counts.map((rows) => shown(medians(seen)[nameOf('Kluster', rows, copyRatio)]));
  return (
    `${roundsOf(seen.length)}; ${total('lost writes')} acknowledged writes lost, ${total('failed writes')} writes failed. ` +
    `The change in a transaction block takes ${ratios.join(' and ')} times as long as MySQL needs to copy the table.`
  );
}
