import { beforeAll, expect, it } from 'vitest';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { seedsOf } from '../../support/lifetime/seeds.ts';
import { compareSchedules, playToEnd } from '../../support/schedules/compare.ts';
import { layoutOf } from '../../support/schedules/layouts.ts';
import { openTrack, raceForGlobalValues, raceOfNumbers, runAllRaces } from '../../support/schedules/races.ts';
import { Stage } from '../../support/schedules/stage.ts';
import { startSecondComputeNode, type SecondComputeNode } from '../../support/second-compute-node.ts';
import { outcomeOf } from '../../support/two-servers.ts';

/** Samples of `long/compute/schedules` and `long/compute/races`. */

const port = 29_840;

let first: ComputeNode;
let second: SecondComputeNode;
let stage: Stage;

beforeAll(async () => {
  first = await startComputeNode(port);
  second = await startSecondComputeNode(first, 2, port + 1);
  stage = await Stage.open(first, second, port + 2);
});

it('gives the rows, errors and waits of PostgreSQL in generated schedules', async () => {
  const { faults } = await compareSchedules(stage, seedsOf('0-24,55-74,105-124,200-214'));
  expect(faults.join('\n')).toBe('');
});

it.each([
  ['serializable', true],
  ['repeatable read', false],
])('finds out whether write skew in %s has a serial order', async (level, isSerial) => {
  const layout = layoutOf(0);
  const texts = [
    `begin isolation level ${level}`,
    'update p set ref = (select sum(ref) from p) where id = ?',
    'commit',
  ];
  const steps = texts.flatMap((text) =>
    [0, 1].map((session) => ({ session, text: text.replace('?', String(2 + 2 * session)) })),
  );
  await stage.define(layout);
  expect(
    await playToEnd(stage, layout, [...steps, { session: 0, text: 'select * from all_rows' }]),
  ).toMatchObject({ isSerial });
});

it('has no orphan, duplicate, lost update or deadlock after races', async () => {
  const track = await openTrack([first, second], {
    placement: 'two shards',
    key: 'code',
    action: 'no action',
  });
  await runAllRaces(track, { level: 'read committed', rounds: 15 });
  await raceOfNumbers(track, 10);
  await raceForGlobalValues(track, { level: 'read committed', rounds: 15 });
});

it('ends a deadlock through FOR KEY SHARE whose younger transaction is on another compute node', async () => {
  const [older, younger] = [await first.session(), await second.session()];
  await older.query('CREATE TABLE shared (id int PRIMARY KEY, n int); INSERT INTO shared VALUES (1, 0)');
  await older.query('BEGIN; UPDATE shared SET n = 1');
  // Names of transactions tell their age in seconds.
  await younger.query('SELECT pg_sleep(1)');
  await younger.query('BEGIN; SELECT FROM shared FOR KEY SHARE');
  const outcomes = await Promise.all([
    outcomeOf(older, { text: 'DELETE FROM shared' }),
    outcomeOf(younger, { text: 'UPDATE shared SET n = 2' }),
  ]);
  for (const session of [older, younger]) await session.query('ROLLBACK');
  expect(outcomes.flatMap(({ error }) => error ?? [])).toEqual(['40P01']);
});
