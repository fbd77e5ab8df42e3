import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';
import { beforeAll, expect, test } from 'vitest';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { eventually } from '../../support/agent-fixture.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { Drawing } from '../../support/random-numbers.ts';
import { startSecondComputeNode, type SecondComputeNode } from '../../support/second-compute-node.ts';

/**
 * Sequences of a cluster, used by many sessions of two compute nodes. They must fulfil what PostgreSQL
 * guarantees.
 */

let node: ComputeNode;
let other: SecondComputeNode;
let one: Client;

beforeAll(async () => {
  node = await startComputeNode(15_651);
  other = await startSecondComputeNode(node, 2, 15_652);
  one = await node.session();
  // A new compute node joins with the first definition. From then on DDL statements wait for it.
  await one.query('CREATE SEQUENCE joined');
  await eventually('the other compute node has joined', async () => {
    const signal = AbortSignal.timeout(5000);
    const [row] = await withPostgres(other.address, signal, (session) =>
      session.rows("SELECT to_regclass('public.joined') IS NOT NULL AS found"),
    );
    return row?.['found'] === true || undefined;
  });
});

const text = async (session: Client, statement: string): Promise<string> => {
  const [row] = (await session.query<unknown[]>({ text: statement, rowMode: 'array' })).rows;
  return String(row?.[0]);
};

/** Opens this number of sessions on each compute node. */
async function sessionsOfBoth(sessions: number): Promise<Client[]> {
  const open = Array.from({ length: sessions }, async () => [await node.session(), await other.session()]);
  return (await Promise.all(open)).flat();
}

/** Sets the number of reserved values on both compute nodes until the test ends. */
async function reserve(values: number | 'DEFAULT'): Promise<void> {
  for (const session of [await node.session(), await other.session()]) {
    await session.query(`ALTER SYSTEM SET kluster.sequence_block = ${String(values)}`);
    await session.query('SELECT pg_reload_conf()');
    const wanted = values === 'DEFAULT' ? '0' : String(values);
    while ((await text(session, 'SHOW kluster.sequence_block')) !== wanted) await sleep(10);
  }
}

const stateOf = (error: unknown): string => {
  if (error instanceof Error && 'code' in error) return String(error.code);
  throw error;
};

/** Calls nextval up to `times` times, or until the end of the sequence. Returns the values. */
async function draw(session: Client, sequence: string, times: number): Promise<number[]> {
  const drawn: number[] = [];
  for (let count = 0; count < times; count += 1) {
    try {
      drawn.push(Number(await text(session, `SELECT nextval('${sequence}')`)));
    } catch (error) {
      if (stateOf(error) === '2200H') return drawn;
      throw error;
    }
  }
  return drawn;
}

/** The server is down or starting; a killed backend also ends all others. */
const isLoss = (error: unknown): boolean =>
  error instanceof Error &&
  ('code' in error
    ? /^(?:57P0[0-3]|08...|ECONN.*|EPIPE)$/u.test(String(error.code))
    : /terminated|not queryable/iu.test(error.message));

const repeated = (values: readonly number[]): number[] =>
  values.filter((value, index) => values.indexOf(value) !== index);

test('the first values of new sequences, drawn everywhere at once, are different', async () => {
  const sessions = await sessionsOfBoth(4);
  for (let round = 0; round < 15; round += 1) {
    const name = `new_${String(round)}`;
    await one.query(`CREATE SEQUENCE ${name}`);
    const drawn = (await Promise.all(sessions.map((session) => draw(session, name, 2)))).flat();
    expect(repeated(drawn)).toEqual([]);
  }
});

test.each([
  { block: 0, cache: 1 },
  { block: 3, cache: 7 },
  { block: 100, cache: 30 },
])(
  'every value up to the last one is given once, $block reserved at a time, CACHE $cache',
  async ({ block, cache }) => {
    const name = `bounded_${String(block)}`;
    await reserve(block);
    await one.query(`CREATE SEQUENCE ${name} MAXVALUE 600 CACHE ${String(cache)}`);
    const sessions = await sessionsOfBoth(4);
    const drawn = (await Promise.all(sessions.map((session) => draw(session, name, 1000)))).flat();
    await reserve('DEFAULT');
    expect(drawn.sort((a, b) => a - b)).toEqual(Array.from({ length: 600 }, (_, index) => index + 1));
  },
);

test('nothing is given twice when backends and the server are killed', { timeout: 180_000 }, async () => {
  await one.query(
    'CREATE TABLE kept (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, s serial UNIQUE, by text)',
  );
  await one.query('CREATE SEQUENCE killed');
  const drawn: number[] = [];
  const inserted: number[] = [];
  const end = new AbortController();
  const work = async (open: () => Promise<Client>): Promise<void> => {
    while (!end.signal.aborted) {
      try {
        const session = await open();
        while (!end.signal.aborted) {
          drawn.push(Number(await text(session, "SELECT nextval('killed')")));
          inserted.push(Number(await text(session, "INSERT INTO kept (by) VALUES ('x') RETURNING id")));
        }
      } catch (error) {
        if (!isLoss(error)) throw error;
        await sleep(50);
      }
    }
  };
  const open = () => node.session();
  const workers = [open, open, open, () => other.session(), () => other.session()].map(work);
  for (const kill of ['backend', 'server', 'backend', 'server']) {
    const enough = drawn.length + 150;
    while (drawn.length < enough) await sleep(20);
    if (kill === 'server') await node.postgres.crash();
    else process.kill(Number(await text(await node.session(), 'SELECT pg_backend_pid()')), 'SIGKILL');
  }
  const enough = drawn.length + 150;
  while (drawn.length < enough) await sleep(20);
  end.abort();
  await Promise.all(workers);
  expect(repeated(drawn)).toEqual([]);
  expect(repeated(inserted)).toEqual([]);
  one = await node.session();
  expect(await text(one, 'SELECT count(*) = count(DISTINCT s) FROM kept')).toBe('true');
});

/** Generates statements for a sequence; `?` stands for its name. */
class SequenceStatements extends Drawing {
  private number(): string {
    return this.pick(['1', '2', '5', '9', '10', '19', '20', '-3', '9223372036854775807']);
  }

  private change(): string {
    return this.pick([
      'RESTART',
      `RESTART WITH ${this.number()}`,
      'INCREMENT BY 1',
      'INCREMENT BY 3',
      `INCREMENT BY -2 RESTART WITH ${this.number()}`,
      'INCREMENT BY 1 RESTART',
      'CYCLE',
      'NO CYCLE',
      'MAXVALUE 20',
      'MAXVALUE 10 CYCLE',
      'NO MAXVALUE',
      'MINVALUE 5 START 5',
      'MINVALUE -5',
      'NO MINVALUE',
      'AS smallint',
      'START 7',
    ]);
  }

  private simple(): string {
    if (this.maybe(0.6)) return `SELECT nextval('?')`;
    if (this.maybe(0.35)) return `SELECT setval('?', ${this.number()}, ${String(this.maybe(0.5))})`;
    if (this.maybe(0.1)) return `SELECT setval('?', ${this.number()})`;
    return `ALTER SEQUENCE ? ${this.change()}`;
  }

  one<T>(of: readonly T[]): T {
    return this.pick(of);
  }

  /** Statements for one session, in order. */
  next(): string[] {
    const draws = (): string[] => [`SELECT nextval('?')`, `SELECT nextval('?')`];
    if (this.maybe(0.8)) return [this.simple()];
    const end = this.pick(['COMMIT', 'ROLLBACK']);
    return this.pick([
      ['BEGIN', ...draws(), end],
      ['BEGIN', 'ALTER SEQUENCE ? RESTART', ...draws(), end],
      ['BEGIN', `ALTER SEQUENCE ? RESTART WITH 7`, ...draws(), `SELECT setval('?', 9)`, end],
      ['BEGIN', ...draws(), 'SAVEPOINT s', 'ALTER SEQUENCE ? RESTART', ...draws(), 'ROLLBACK TO s', end],
    ]);
  }
}

const asModel = (statement: string): string => statement.replace('?', 'model');

const answerOf = (session: Client, statement: string): Promise<string> =>
  text(session, statement).catch(stateOf);

/**
 * PostgreSQL handles temporary sequences alone, so they are the model.
 * Sequences of the cluster must give the same results on each compute node.
 * `KLUSTER_TEST_SEQUENCE_SEEDS=1-100` uses other seeds.
 */
const [from = 1, to = from] = (process.env['KLUSTER_TEST_SEQUENCE_SEEDS'] ?? '1-6').split('-').map(Number);

test(
  'one sequence of the cluster answers as PostgreSQL, whichever compute node is asked',
  { timeout: 600_000 },
  async () => {
    const nodes = [await node.session(), await other.session()];
    const [plain] = nodes;
    if (plain === undefined) throw new Error('no session');
    for (let seed = from; seed <= to; seed += 1) {
      const statements = new SequenceStatements(seed);
      await plain.query('CREATE TEMPORARY SEQUENCE model');
      await plain.query('CREATE SEQUENCE shared');
      for (let step = 0; step < 40; step += 1) {
        const block = statements.next();
        const asked = statements.one(nodes);
        const expected: string[] = [];
        for (const statement of block) expected.push(await answerOf(plain, asModel(statement)));
        const answers: string[] = [];
        for (const statement of block)
          answers.push(await answerOf(asked, statement.replace('?', 'public.shared')));
        expect({ seed, step, block, answers }).toEqual({ seed, step, block, answers: expected });
      }
      await plain.query('DROP SEQUENCE model; DROP SEQUENCE public.shared');
    }
  },
);

test('a call gets a higher value than all calls that have ended before it', async () => {
  await (await node.session()).query('CREATE SEQUENCE ordered');
  let highest = 0;
  const work = async (session: Client, index: number): Promise<number[]> => {
    const drawn: number[] = [];
    while (drawn.length < 120) {
      const before = highest;
      const [value = 0] = await draw(session, 'ordered', 1);
      expect(value).toBeGreaterThan(before);
      highest = Math.max(highest, value);
      // In the pauses of one compute node the other begins to hold values.
      if (drawn.push(value) % 20 === 0) await sleep(index % 2 === 0 ? 30 : 70);
    }
    return drawn;
  };
  expect(repeated((await Promise.all((await sessionsOfBoth(3)).map(work))).flat())).toEqual([]);
});

test('a compute node that does not answer a recall stops using its values', async () => {
  const [here, there] = [await node.session(), await other.session()];
  await here.query('CREATE SEQUENCE held');
  await draw(there, 'held', 3);
  const worker = Number(
    await text(there, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'kluster member worker'"),
  );
  process.kill(worker, 'SIGSTOP');
  try {
    expect([...(await draw(here, 'held', 1)), ...(await draw(there, 'held', 1))]).toEqual([102, 103]);
  } finally {
    process.kill(worker, 'SIGCONT');
  }
});

test('with blocks, last_value and setval() still concern all compute nodes', async () => {
  const [here, there] = [await node.session(), await other.session()];
  const lastValues = (): Promise<string[]> =>
    Promise.all([here, there].map((session) => text(session, 'SELECT last_value FROM watched')));
  await here.query('CREATE SEQUENCE watched');
  for (const session of [here, there]) await session.query('SET kluster.sequence_block = 100');
  await draw(here, 'watched', 5);
  expect(await lastValues()).toEqual(['5', '101']);
  await draw(there, 'watched', 3);
  expect(await lastValues()).toEqual(['201', '104']);
  await (await node.session()).query("SELECT setval('watched', 1000)");
  expect(await draw(there, 'watched', 1)).toEqual([1001]);
});

test('a dump of any compute node has where the cluster is', async () => {
  const [here, there] = [await node.session(), await other.session()];
  await here.query('CREATE SEQUENCE dumped');
  await draw(here, 'dumped', 5);
  const last = Number((await draw(there, 'dumped', 3)).at(-1));
  await here.query(`SET application_name = 'pg_dump'`);
  await here.query('BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY');
  expect(Number(await text(here, 'SELECT last_value FROM dumped'))).toBeGreaterThanOrEqual(last);
  await here.query('COMMIT');
  const next = [...(await draw(here, 'dumped', 1)), ...(await draw(there, 'dumped', 1))];
  expect(Math.min(...next)).toBeGreaterThan(last);
  expect(repeated(next)).toEqual([]);
});
