import type { Client } from 'pg';
import { figureOf, type Part } from '../distributed/part.ts';
import { names, type Servers } from '../distributed/servers.ts';
import type { Subject } from '../distributed/subject.ts';
import { highestMemory, runAll } from '../everyday/measures.ts';
import { account, creationOf, extensions, indexesOf, insertsOf, shopTables } from '../everyday/tables.ts';
import { shown } from '../page/result.ts';

const growthFactor = 10;
const mostGrowth = 12;
/** A build that is this fast meets its target in any case. */
const rowsPerSecond = 50_000;
const mostBesideGin = 1.3;

/** In this order, because the last one makes the rows longer. */
const builds = {
  text: 'CREATE INDEX ON customer (email)',
  partial: 'CREATE INDEX ON customer (email) WHERE id % 1000 = 0',
  expression: 'CREATE INDEX ON customer (upper(email))',
} as const;
type Times = Readonly<Record<keyof typeof builds, number>>;

/** Times are in seconds. */
interface Costs {
  readonly alone: Times;
  readonly besideGin: Times;
  readonly restore: number;
  readonly mebibytes: number;
}

async function secondsOf(session: Client, statements: readonly string[]): Promise<number> {
  let sum = 0;
  for (const statement of statements) {
    const begun = performance.now();
    await session.query(statement);
    const seconds = (performance.now() - begun) / 1000;
    console.error(`${shown(seconds)} s: ${statement.slice(0, 60)}`);
    sum += seconds;
  }
  return sum;
}

const timeBuilds = async (session: Client): Promise<Times> => ({
  text: await secondsOf(session, [builds.text]),
  partial: await secondsOf(session, [builds.partial]),
  expression: await secondsOf(session, [builds.expression]),
});

async function costsOf(subject: Subject, rows: number): Promise<Costs> {
  const tables = shopTables(rows);
  const loads = tables.map((table) => [creationOf(table), ...insertsOf(table, 1, rows)]);
  return (await subject.createSchema('indexes')).withSession(async (session) => {
    await runAll(session, [extensions, ...(loads[0] ?? [])]);
    const alone = await timeBuilds(session);
    await session.query('DROP TABLE customer');
    const restore = await secondsOf(session, [
      ...loads.flat(),
      ...tables.flatMap((table) => indexesOf(table)),
    ]);
    const size = await session.query<{ bytes: string }>(
      'SELECT sum(pg_total_relation_size(name)) AS bytes FROM unnest($1::regclass[]) AS name',
      [tables.map(({ name }) => name)],
    );
    return {
      alone,
      restore,
      mebibytes: Number(size.rows[0]?.bytes) / 2 ** 20,
      besideGin: await timeBuilds(session),
    };
  });
}

/** A row with Kluster's figure and a ratio, which has the target. */
export function partOf(
  work: string,
  [plain, own]: readonly [string, string],
  ratio: number,
  target: { readonly words: string; readonly atMost: number },
): Part {
  const name = figureOf(work, 'ratio');
  return {
    work,
    cell: (subject) => (subject.name === names.kluster ? `${own} (${shown(ratio)})` : plain),
    target: target.words,
    method: '',
    figures: { [name]: ratio },
    targets: { [name]: { atMost: target.atMost } },
    faults: [],
  };
}

export const atMost = (limit: number): { words: string; atMost: number } => ({
  words: `≤ ${String(limit)}`,
  atMost: limit,
});

export async function measureIndexes({ postgres, kluster }: Servers, rows: number): Promise<Part[]> {
  const [plain, own] = [await costsOf(postgres, rows), await costsOf(kluster, rows)];
  const beside = (work: string, of: (costs: Costs) => number, times: number, seconds = 0): Part =>
    partOf(work, [shown(of(plain)), shown(of(own))], of(own) / of(plain), {
      words: `≤ ${String(times)} × ${names.postgres}${seconds === 0 ? '' : `, or ${String(seconds)} s`}`,
      atMost: Math.max(times, seconds / of(plain)),
    });
  const withGin = (kind: keyof Times): Part => {
    const cell = ({ alone, besideGin }: Costs): string => `${shown(besideGin[kind])} ÷ ${shown(alone[kind])}`;
    return partOf(
      `${kind}: beside a GIN index ÷ alone, s`,
      [cell(plain), cell(own)],
      own.besideGin[kind] / own.alone[kind],
      atMost(mostBesideGin),
    );
  };
  return [
    beside('build an index on a `text` column, s', ({ alone }) => alone.text, 3),
    beside('build a partial index, s', ({ alone }) => alone.partial, 8, rows / rowsPerSecond),
    beside('build an index on an expression, s', ({ alone }) => alone.expression, 8, rows / rowsPerSecond),
    withGin('text'),
    withGin('partial'),
    withGin('expression'),
    beside('load four tables, then create their indexes, s', ({ restore }) => restore, 5),
    beside('their size, MiB', ({ mebibytes }) => mebibytes, 2),
  ];
}

async function buildsAt(
  kluster: Subject,
  rows: number,
): Promise<Readonly<Record<'text' | 'expression' | 'memory', number>>> {
  const schema = await kluster.createSchema(`growth_${String(rows)}`);
  await schema.withSession((session) =>
    runAll(session, [creationOf(account), ...insertsOf(account, 1, rows)]),
  );
  return schema.withSession(async (session) => {
    const text = await secondsOf(session, ['CREATE INDEX ON account (email)']);
    await session.query('DROP INDEX account_email_idx');
    let expression = 0;
    const memory = await highestMemory(session, async () => {
      expression = await secondsOf(session, ['CREATE INDEX ON account (lower(email))']);
    });
    return { text, expression, memory };
  });
}

export async function measureGrowth({ kluster }: Servers, rows: number): Promise<Part[]> {
  const [small, large] = [await buildsAt(kluster, rows), await buildsAt(kluster, rows * growthFactor)];
  const grown = (what: keyof typeof small, unit: string, limit: number): Part =>
    partOf(
      `${what}: ten times the rows ÷ before, ${unit}`,
      ['', `${shown(large[what])} ÷ ${shown(small[what])}`],
      large[what] / small[what],
      atMost(limit),
    );
  return [grown('text', 's', mostGrowth), grown('expression', 's', mostGrowth), grown('memory', 'MiB', 1.5)];
}
