import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';
import { expect } from 'vitest';
import type { ComputeNode } from '../compute-node.ts';
import type { SecondComputeNode } from '../second-compute-node.ts';
import { outcomeOf } from '../two-servers.ts';

/** Sessions that run at the same time, without a schedule. Each race checks what must hold in every order. */

export const placements = ['one shard', 'two shards', 'distributed'] as const;
export const levels = ['read committed', 'repeatable read'] as const;

export interface Course {
  readonly placement: (typeof placements)[number];
  /** The key of the parent to which children refer: its primary key or a unique one. */
  readonly key: 'id' | 'code';
  readonly action: 'no action' | 'restrict' | 'cascade';
}

export interface Track extends Course {
  readonly owner: Client;
  /** Eight, by turns on the two compute nodes. */
  readonly sessions: readonly Client[];
}

export interface Heat {
  readonly level: (typeof levels)[number] | 'serializable';
  readonly rounds: number;
}

export async function openTrack(
  nodes: readonly [ComputeNode, SecondComputeNode],
  course: Course,
): Promise<Track> {
  const { placement, key, action } = course;
  const schema = `"${placement} ${key} ${action}"`;
  const place = (column: string, shard: number): string =>
    placement === 'distributed' ? `distribute_by = ${column}, partitions = 4` : `shard = ${shard}`;
  const keys =
    key === 'id'
      ? 'PRIMARY KEY (id)'
      : `PRIMARY KEY (${placement === 'distributed' ? 'id, code' : 'id'}), UNIQUE (code)`;
  const owner = await nodes[0].session();
  await owner.query(`CREATE SCHEMA ${schema}; SET search_path = ${schema};
    CREATE TABLE parent (id int, code int, name int, n int, ${keys}) WITH (${place(key, 1)});
    CREATE TABLE child (id int PRIMARY KEY, ref int REFERENCES parent (${key}) ON DELETE ${action} ON UPDATE ${action})
      WITH (${place('id', placement === 'one shard' ? 1 : 2)})`);
  const sessions = await Promise.all([nodes, nodes, nodes, nodes].flat().map((node) => node.session()));
  for (const session of sessions) await session.query(`SET search_path = ${schema}`);
  return { ...course, owner, sessions };
}

async function prepare({ owner, sessions }: Track, { level }: Heat, parents: number): Promise<void> {
  await owner.query(`DELETE FROM child; DELETE FROM parent;
    INSERT INTO parent SELECT g, g, g, 0 FROM generate_series(0, ${parents - 1}) g`);
  for (const session of sessions) await session.query(`SET default_transaction_isolation = '${level}'`);
}

/** Counts the errors that PostgreSQL would not give. */
class Failures {
  readonly counts: Record<string, number> = {};
  readonly #expected: readonly string[];

  constructor({ level }: Heat, ...expected: string[]) {
    this.#expected = level === 'read committed' ? expected : [...expected, '40001'];
  }

  /** @returns the rows of the last statement; undefined after an error */
  async run(session: Client, text: string): Promise<number | undefined> {
    const { error, message = '', rowCount } = await outcomeOf(session, { text });
    if (error === undefined) return rowCount ?? 0;
    const kind = `${error} ${`${message}: ${text}`.replaceAll(/\d+/g, '?')}`;
    if (!this.#expected.includes(error)) this.counts[kind] = (this.counts[kind] ?? 0) + 1;
    return undefined;
  }
}

const numberOf = async ({ owner }: Track, query: string): Promise<number> =>
  Number((await owner.query<{ n: string }>(`SELECT (${query}) AS n`)).rows[0]?.n);

const below = (limit: number): number => Math.floor(Math.random() * limit);

type Turn = (session: Client, index: number, round: number) => Promise<void>;

/** All sessions begin each round together. */
async function inStep({ sessions }: Track, { rounds }: Heat, turn: Turn): Promise<void> {
  for (let round = 0; round < rounds; round += 1)
    await Promise.all(sessions.map((session, index) => turn(session, index, round)));
}

async function freely({ sessions }: Track, { rounds }: Heat, turn: Turn): Promise<void> {
  await Promise.all(
    sessions.map(async (session, index) => {
      for (let round = 0; round < rounds; round += 1) await turn(session, index, round);
    }),
  );
}

const labelOf = (race: string, { level }: Heat): string => `${race} in ${level}`;

/** Pairs of sessions: one inserts a child while the other deletes its parent, or changes the key. */
export async function raceForOrphans(track: Track, heat: Heat): Promise<void> {
  const { key } = track;
  await prepare(track, heat, 4 * heat.rounds);
  const failures = new Failures(heat, '23503');
  await inStep(track, heat, async (session, index, round) => {
    const parent = 4 * round + Math.floor(index / 2);
    const change = index < 4 ? 'DELETE FROM parent' : `UPDATE parent SET ${key} = -1 - ${key}`;
    if (below(2) === 0) await sleep(below(8));
    await failures.run(
      session,
      index % 2 === 0
        ? `INSERT INTO child VALUES (${parent + 1}, ${parent})`
        : `${change} WHERE ${round % 2 === 0 ? 'id' : key} = ${parent}`,
    );
  });
  const orphans = await numberOf(
    track,
    `SELECT count(*) FROM (SELECT ref FROM child EXCEPT SELECT ${key} FROM parent) lost`,
  );
  expect.soft({ orphans, ...failures.counts }, labelOf('orphans', heat)).toEqual({ orphans: 0 });
}

/** Four sessions bring the same new key, beside four with the next one. */
async function raceOfUpserts(track: Track, heat: Heat): Promise<void> {
  const { key } = track;
  await prepare(track, heat, 0);
  // A statement that InnoDB ends in a deadlock of inserts cannot be repeated with its snapshot.
  const failures = new Failures(heat, ...(heat.level === 'read committed' ? [] : ['40P01']));
  let counted = 0;
  await inStep(track, heat, async (session, index, round) => {
    const value = 2 * round + Math.floor(index / 4);
    const action = below(4) === 0 ? 'NOTHING' : 'UPDATE SET n = parent.n + 1';
    const rows = await failures.run(
      session,
      `INSERT INTO parent VALUES (${key === 'id' ? value : 8 * round + index}, ${value}, 0, 1) ON CONFLICT (${key}) DO ${action}`,
    );
    counted += rows ?? 0;
  });
  const [rows, sum] = [
    await numberOf(track, 'SELECT count(*) FROM parent'),
    await numberOf(track, 'SELECT sum(n) FROM parent'),
  ];
  expect
    .soft({ rows, sum, ...failures.counts }, labelOf('upserts', heat))
    .toEqual({ rows: 2 * heat.rounds, sum: counted });
}

/** Each update must find its row, although two sessions keep changing the keys. */
async function raceOfIncrements(track: Track, heat: Heat): Promise<void> {
  await prepare(track, heat, 3);
  const failures = new Failures(heat);
  let [counted, missed] = [0, 0];
  await freely(track, heat, async (session, index) => {
    const column = ['id', track.key][index];
    const move = column === undefined ? '' : `, ${column} = ${column} + 3`;
    const rows = await failures.run(session, `UPDATE parent SET n = n + 1${move} WHERE name = ${below(3)}`);
    counted += rows ?? 0;
    if (rows !== undefined && rows !== 1) missed += 1;
  });
  const sum = await numberOf(track, 'SELECT sum(n) FROM parent');
  expect
    .soft({ sum, missed, ...failures.counts }, labelOf('increments', heat))
    .toEqual({ sum: counted, missed: 0 });
}

/** Each transaction inserts a child, and counts it in one of the parents. `lockers`: so many sessions lock the parent first. */
export async function raceOfCounters(track: Track, heat: Heat, lockers: number, parents = 10): Promise<void> {
  await prepare(track, heat, parents);
  // With a snapshot, FOR UPDATE cannot give its row back when a child comes between its two locks.
  const failures = new Failures(heat, ...(lockers > 0 && heat.level !== 'read committed' ? ['40P01'] : []));
  let counted = 0;
  await freely(track, heat, async (session, index, round) => {
    const parent = below(parents);
    const where = `WHERE ${track.key} = ${parent}`;
    const lock = index < lockers ? `SELECT FROM parent ${where} FOR UPDATE; ` : '';
    const rows = await failures.run(
      session,
      `${lock}INSERT INTO child VALUES (${8 * round + index}, ${parent}); UPDATE parent SET n = n + 1 ${where}`,
    );
    counted += rows ?? 0;
  });
  const [children, sum] = [
    await numberOf(track, 'SELECT count(*) FROM child'),
    await numberOf(track, 'SELECT sum(n) FROM parent'),
  ];
  expect
    .soft({ children, sum, ...failures.counts }, labelOf(`counters with ${lockers} lockers`, heat))
    .toEqual({ children: counted, sum: counted });
}

/** Each transaction stores the next number after all that it sees, in a row of its own. In a serial order no number repeats. */
export async function raceOfNumbers(track: Track, rounds: number): Promise<void> {
  const heat = { level: 'serializable', rounds } as const;
  await prepare(track, heat, 8);
  // After repeated failures a transaction locks what it reads.
  const failures = new Failures(heat, '40P01');
  const highest = [
    'max(n) FROM parent',
    'max(n) FROM (SELECT n FROM parent OFFSET 0) every',
    'n FROM parent ORDER BY n DESC LIMIT 1',
  ];
  let counted = 0;
  await freely(track, heat, async (session, index, round) => {
    await sleep(below(40));
    const update = `UPDATE parent SET n = 1 + (SELECT ${highest[below(3)]}) WHERE id = ${index}`;
    const rows = await failures.run(
      session,
      `${update}; INSERT INTO child VALUES (${8 * round + index}, ${index})`,
    );
    counted += rows ?? 0;
  });
  const last = await numberOf(track, 'SELECT max(n) FROM parent');
  expect.soft({ last, ...failures.counts }, labelOf('numbers', heat)).toEqual({ last: counted });
  expect.soft(counted).toBeGreaterThan(0);
}

/** Pairs of sessions store the same value of a global key in different partitions, by UPDATE or in an INSERT of several rows. */
export async function raceForGlobalValues(track: Track, heat: Heat): Promise<void> {
  await prepare(track, heat, 0);
  await track.owner.query(`DROP TABLE IF EXISTS badge;
    CREATE TABLE badge (id int PRIMARY KEY, tenant int, code int UNIQUE) WITH (distribute_by = tenant, partitions = 2);
    INSERT INTO badge SELECT -1 - g, 1 + g % 2 * 2 FROM generate_series(0, ${8 * heat.rounds}) g`);
  // Above READ COMMITTED, a wait locks the gap in which the other one stores its value.
  const failures = new Failures(heat, '23505', ...(heat.level === 'read committed' ? [] : ['40P01']));
  let winners = 0;
  await inStep(track, heat, async (session, index, round) => {
    const [turn, tenant] = [8 * round + index, 1 + (index % 2) * 2];
    const code = Math.floor(turn / 2);
    const rows = await failures.run(
      session,
      below(2) === 0
        ? `UPDATE badge SET code = ${code} WHERE id = ${-1 - turn}`
        : `INSERT INTO badge VALUES (${2 * turn}, ${4 - tenant}, NULL), (${2 * turn + 1}, ${tenant}, ${code})`,
    );
    if (rows !== undefined) winners += 1;
  });
  const [stored, different] = [
    await numberOf(track, 'SELECT count(code) FROM badge'),
    await numberOf(track, 'SELECT count(DISTINCT code) FROM badge'),
  ];
  const wanted = heat.level === 'read committed' ? 4 * heat.rounds : winners;
  expect
    .soft({ winners, stored, different, ...failures.counts }, labelOf('global values', heat))
    .toEqual({ winners: wanted, stored: wanted, different: wanted });
}

export async function runAllRaces(track: Track, heat: Heat): Promise<void> {
  await raceForOrphans(track, heat);
  await raceOfUpserts(track, heat);
  await raceOfIncrements(track, heat);
  await raceOfCounters(track, heat, 0);
  await raceOfCounters(track, heat, 3);
}
