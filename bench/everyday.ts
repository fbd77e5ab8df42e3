import type { Client } from 'pg';
import {
  costOfIndexes,
  growth,
  lookupAmongIndexes,
  measure,
  runAll,
  type Both,
  type Measured,
} from './everyday/measures.ts';
import { addresses, startServers, type Servers } from './everyday/servers.ts';
import { statementsFor, type Statement } from './everyday/statements.ts';
import { creationOf, extensions, indexesOf, insertsOf, shopTables, stock } from './everyday/tables.ts';
import type { BenchOptions } from './options.ts';
import { roundsOf, shown, type Result } from './page/result.ts';
import { connectTo } from './support/application.ts';
import { report, type Figures, type Targets } from './support/targets.ts';
import { withWorkspace } from './support/workspace.ts';

/** The statements of ordinary applications on large tables, beside PostgreSQL. */
const sizes = { full: 200_000, quick: 2000 };
const defaultRounds = 5;
const growthFactor = 10;
const lookupsInRound = 5;

const names = {
  mean: 'time ÷ PostgreSQL, geometric mean',
  slow: 'statements over 10 times',
  different: 'different answers',
  among: 'lookup among 13 indexes, ms',
  plainAmong: 'lookup among 13 indexes, PostgreSQL, ms',
  amongRatio: 'lookup among 13 indexes ÷ PostgreSQL',
  lookup: 'lookup in ten times the rows ÷ before',
  memory: 'memory of a session with ten times the rows ÷ before',
  inserts: 'inserts with indexes ÷ without',
  plainInserts: 'inserts with indexes ÷ without, PostgreSQL',
  insertRatio: 'cost of indexes ÷ that in PostgreSQL',
} as const;

const targets: Targets = {
  [names.mean]: { atMost: 2 },
  [names.slow]: { atMost: 0 },
  [names.different]: { atMost: 0 },
  [names.amongRatio]: { atMost: 4 },
  [names.lookup]: { atMost: 1.5 },
  [names.insertRatio]: { atMost: 1 },
  // The allocator and the moment of a look make a small difference.
  [names.memory]: { atMost: 1.1 },
};

/** No application notices a difference below a millisecond. */
const ratioOf = (ms: number, otherMs: number): number => Math.max(1, ms) / Math.max(1, otherMs);

interface Plan {
  readonly rows: number;
  readonly rounds: number;
  readonly only: RegExp | undefined;
}

export async function benchEveryday(options: BenchOptions): Promise<Result> {
  const plan: Plan = {
    rows: options.rows ?? (options.quick ? sizes.quick : sizes.full),
    rounds: options.rounds ?? defaultRounds,
    only: options.only,
  };
  return withWorkspace(addresses.machines, async (directory) => {
    const servers = await startServers(directory);
    const sessions = {
      kluster: await connectTo(servers.kluster),
      postgres: await connectTo(servers.postgres),
    };
    sessions.kluster.on('notice', ({ message }) => console.error(message));
    const measured = await measureStatements(sessions, plan);
    const figures = {
      ...summaryOf(measured),
      ...((plan.only?.test('13 indexes') ?? true) && (await measureAmongIndexes(sessions, plan))),
      ...((plan.only?.test('inserts') ?? true) && (await measureInserts(sessions, plan))),
      ...((plan.only?.test('growth') ?? true) && (await measureGrowth(servers, plan))),
    };
    await Promise.all([sessions.kluster.end(), sessions.postgres.end()]);
    await servers.stop();
    report('everyday', figures, targets);
    return {
      table: tableOf(measured),
      method: methodOf(figures, plan),
      headline: `${shown(figures[names.mean])} times as long as on PostgreSQL, in the geometric mean, on ${shown(plan.rows)} rows`,
    };
  });
}

/** Creates only the tables that the statements need. */
async function load(sessions: Both<Client>, statements: readonly Statement[], rows: number): Promise<void> {
  const text = statements.map(({ sql }) => sql).join(' ');
  const isNamed = (name: string): boolean => new RegExp(String.raw`\b${name}\b`).test(text);
  const tables = shopTables(rows).filter(
    ({ name }) => isNamed(name) || (name === 'customer' && isNamed('article')),
  );
  for (const [subject, session] of Object.entries<Client>({ ...sessions })) {
    const begun = performance.now();
    await runAll(session, ["SET TimeZone = 'UTC'", extensions, creationOf(stock)]);
    for (const table of tables)
      await runAll(session, [
        creationOf(table),
        ...insertsOf(table, 1, rows),
        ...indexesOf(table),
        `VACUUM ANALYZE ${table.name}`,
      ]);
    console.error(`${subject}: loaded and indexed in ${shown((performance.now() - begun) / 1000)} s`);
  }
}

async function measureStatements(sessions: Both<Client>, { rows, rounds, only }: Plan): Promise<Measured[]> {
  const statements = statementsFor(rows).filter(({ title }) => only?.test(title) ?? true);
  const measured: Measured[] = [];
  await load(sessions, statements, rows);
  for (const statement of statements) {
    const result = await measure(sessions, statement, rounds);
    measured.push(result);
    if (!result.isSame) console.error(`${statement.title}: the answer is not that of PostgreSQL`);
    if (only !== undefined && statement.once !== true) {
      const plan = await sessions.kluster.query({
        text: `EXPLAIN VERBOSE ${statement.sql}`,
        rowMode: 'array',
      });
      console.error(`\n${statement.title}\n${plan.rows.join('\n')}`);
    }
  }
  return measured;
}

function summaryOf(measured: readonly Measured[]): Figures {
  const ratios = measured.map(({ kluster, postgres }) => ratioOf(kluster, postgres));
  return {
    [names.mean]: Math.exp(ratios.reduce((sum, ratio) => sum + Math.log(ratio), 0) / ratios.length),
    [names.slow]: ratios.filter((ratio) => ratio > 10).length,
    [names.different]: measured.filter(({ isSame }) => !isSame).length,
  };
}

/** Without the floor of a millisecond. */
async function measureAmongIndexes(sessions: Both<Client>, { rows, rounds }: Plan): Promise<Figures> {
  const { kluster, postgres } = await lookupAmongIndexes(sessions, Math.ceil(rows / 10), rounds);
  return { [names.among]: kluster, [names.plainAmong]: postgres, [names.amongRatio]: kluster / postgres };
}

async function measureInserts(sessions: Both<Client>, { rows, rounds }: Plan): Promise<Figures> {
  const kluster = await costOfIndexes(sessions.kluster, Math.ceil(rows / 4), rounds);
  const postgres = await costOfIndexes(sessions.postgres, Math.ceil(rows / 4), rounds);
  return {
    [names.inserts]: kluster,
    [names.plainInserts]: postgres,
    [names.insertRatio]: kluster / postgres,
  };
}

async function measureGrowth(servers: Servers, { rows, rounds }: Plan): Promise<Figures> {
  const [small, large] = await growth(servers.kluster, [rows, rows * growthFactor], rounds * lookupsInRound);
  if (small === undefined || large === undefined) throw new Error('a size was not measured');
  return {
    'lookup, ms': small.lookup,
    'lookup in ten times the rows, ms': large.lookup,
    [names.lookup]: ratioOf(large.lookup, small.lookup),
    'memory of a session, MiB': small.memory,
    'memory of a session with ten times the rows, MiB': large.memory,
    [names.memory]: large.memory / small.memory,
  };
}

const tableOf = (measured: readonly Measured[]): Result['table'] => [
  ['statement', 'Kluster, ms', 'PostgreSQL, ms', '÷', 'rows that the shard reads', 'statements on the shard'],
  ...measured.map(({ title, kluster, postgres, rowsRead, statements }) => [
    title,
    ...[kluster, postgres, ratioOf(kluster, postgres)].map((value) => shown(value)),
    ...[rowsRead, statements].map((count) => (Number.isFinite(count) ? shown(count) : 'reconnects')),
  ]),
];

function methodOf(figures: Figures, { rows, rounds }: Plan): string {
  const of = (name: string): string => shown(figures[name]);
  return [
    `${roundsOf(rounds)}, tables of ${shown(rows)} rows.`,
    `The geometric mean of the ratios is ${of(names.mean)}; ${of(names.slow)} are over 10, and ${of(names.different)} answers differ.`,
    `A lookup takes ${of('lookup, ms')} ms, and ${of('lookup in ten times the rows, ms')} ms in ${shown(rows * growthFactor)} rows.`,
    `By an expression on a table with 13 indexes it takes ${of(names.among)} ms, ${of(names.amongRatio)} times as long as in PostgreSQL.`,
    `A session needs ${of('memory of a session, MiB')} and ${of('memory of a session with ten times the rows, MiB')} MiB.`,
    `With a GIN and an expression index, inserts take ${of(names.inserts)} times as long; in PostgreSQL ${of(names.plainInserts)} times.`,
  ].join('\n');
}
