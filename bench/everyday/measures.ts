import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { Client } from 'pg';
import { shardWork, type ShardWork } from '../../test/support/shard-work.ts';
import { connectTo } from '../support/application.ts';
import { median } from '../support/statistics.ts';
import type { Statement } from './statements.ts';
import { account, creationOf, indexesOf, insertsOf, withManyIndexes, type Table } from './tables.ts';

export interface Both<T> {
  readonly kluster: T;
  readonly postgres: T;
}

/** The times are in ms. */
export interface Measured extends Both<number>, ShardWork {
  readonly title: string;
  readonly isSame: boolean;
}

const subjects = ['kluster', 'postgres'] as const;

export async function runAll(session: Client, statements: readonly string[]): Promise<void> {
  for (const statement of statements) await session.query(statement);
}

async function timed(action: () => Promise<unknown>): Promise<number> {
  const begun = performance.now();
  await action();
  return performance.now() - begun;
}

const answerOf = async (session: Client, text: string): Promise<unknown> =>
  (await session.query({ text, rowMode: 'array' })).rows;

/** The first run compares the answers and counts the work of the shard. It is timed only if there is no other. */
export async function measure(
  sessions: Both<Client>,
  statement: Statement,
  rounds: number,
): Promise<Measured> {
  const { title, sql, before = [], outcome, once = false } = statement;
  const times: Both<number[]> = { kluster: [], postgres: [] };
  const answers: Both<unknown[]> = { kluster: [], postgres: [] };
  const run = async (subject: keyof typeof times): Promise<void> => {
    times[subject].push(
      await timed(async () => answers[subject].push(await answerOf(sessions[subject], sql))),
    );
  };
  for (const subject of subjects) await runAll(sessions[subject], before);
  const work = await shardWork(sessions.kluster, () => run('kluster'), [1]);
  await run('postgres');
  if (outcome !== undefined)
    for (const subject of subjects) answers[subject].push(await answerOf(sessions[subject], outcome));
  for (let round = 1; round <= (once ? 0 : rounds); round += 1)
    for (const subject of subjects) {
      await runAll(sessions[subject], before);
      await run(subject);
    }
  const timeOf = (all: readonly number[]): number => median(once ? all : all.slice(1));
  return {
    title,
    kluster: timeOf(times.kluster),
    postgres: timeOf(times.postgres),
    ...work,
    isSame: isDeepStrictEqual(answers.kluster, answers.postgres),
  };
}

/** How many times as long inserts take with a GIN and an expression index as without. */
export async function costOfIndexes(session: Client, rows: number, rounds: number): Promise<number> {
  const timeFor = async (table: Table): Promise<number> => {
    await runAll(session, [creationOf(table), ...indexesOf(table)]);
    const time = await timed(() => runAll(session, insertsOf(table, 1, rows)));
    await session.query(`DROP TABLE ${table.name}`);
    return time;
  };
  const ratios: number[] = [];
  for (let round = 1; round <= rounds; round += 1)
    ratios.push((await timeFor(account)) / (await timeFor({ ...account, indexes: [] })));
  return median(ratios);
}

const turnsInRound = 10;
const lookupsInTurn = 20;

/** In ms: a lookup by an expression that is planned each time. The servers take turns. */
export async function lookupAmongIndexes(
  sessions: Both<Client>,
  rows: number,
  rounds: number,
): Promise<Both<number>> {
  const table = withManyIndexes();
  const times: Both<number[]> = { kluster: [], postgres: [] };
  const lookUp = async (subject: keyof typeof times): Promise<void> => {
    const n = 1 + ((times[subject].length * 7919) % rows);
    const sql = `SELECT id FROM ${table.name} WHERE lower(email) = 'customer${String(n)}@example.com'`;
    if ((await sessions[subject].query(sql)).rowCount !== 1)
      throw new Error(`${subject}: not one row for ${sql}`);
  };
  for (const subject of subjects)
    await runAll(sessions[subject], [
      creationOf(table),
      ...indexesOf(table),
      ...insertsOf(table, 1, rows),
      `VACUUM ANALYZE ${table.name}`,
    ]);
  for (let turn = 1; turn <= rounds * turnsInRound; turn += 1)
    for (const subject of subjects)
      while (times[subject].length < turn * lookupsInTurn)
        times[subject].push(await timed(() => lookUp(subject)));
  return { kluster: median(times.kluster), postgres: median(times.postgres) };
}

/** In ms, and in MiB. */
export interface AtSize {
  readonly lookup: number;
  readonly memory: number;
}

const lookupsOf = (n: number): readonly string[] => [
  `SELECT id FROM account WHERE lower(email) = 'account${String(n)}@example.com'`,
  `SELECT id FROM account WHERE details @> '{"code": "C${String(n)}"}'`,
];

/** The highest private memory of the session's process while `work` runs, in MiB. */
export async function highestMemory(session: Client, work: () => Promise<void>): Promise<number> {
  const { rows } = await session.query<{ pid: number }>('SELECT pg_backend_pid() AS pid');
  const hasEnded = work().then(() => true);
  let highest = 0;
  do {
    const status = await readFile(`/proc/${String(rows[0]?.pid)}/status`, 'utf8');
    highest = Math.max(highest, Number(/^RssAnon:\s+(\d+) kB$/mu.exec(status)?.[1]) / 1024);
  } while (!(await Promise.race([hasEnded, sleep(5, false)])));
  return highest;
}

/** In a new session. The time is that of the slower kind of lookup. */
async function atSize(server: URL, rows: number, lookups: number): Promise<AtSize> {
  const session = await connectTo(server);
  const times: number[][] = [[], []];
  for (let turn = 1; turn <= lookups; turn += 1)
    for (const [kind, sql] of lookupsOf(Math.ceil((rows * turn) / lookups)).entries())
      times[kind]?.push(await timed(() => session.query(sql)));
  const memory = await highestMemory(session, () =>
    runAll(session, [
      'SELECT max(md5(email)) FROM account',
      'SELECT id FROM account ORDER BY lower(email) LIMIT 20',
      'UPDATE account SET visits = length(email) WHERE id <= 1000',
    ]),
  );
  await session.end();
  return { lookup: Math.max(...times.map((all) => median(all))), memory };
}

/** One table grows through the sizes. */
export async function growth(server: URL, sizes: readonly number[], lookups: number): Promise<AtSize[]> {
  const session = await connectTo(server);
  const found: AtSize[] = [];
  await runAll(session, [creationOf(account), ...indexesOf(account)]);
  for (const [step, rows] of sizes.entries()) {
    await runAll(session, [...insertsOf(account, (sizes[step - 1] ?? 0) + 1, rows), 'ANALYZE account']);
    found.push(await atSize(server, rows, lookups));
  }
  await session.query('DROP TABLE account');
  await session.end();
  return found;
}
