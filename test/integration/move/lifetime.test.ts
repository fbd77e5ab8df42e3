import { afterAll, beforeAll, expect, test } from 'vitest';
import { Lifetimes } from '../../support/lifetime/lifetime.ts';

let lifetimes: Lifetimes;

beforeAll(async () => {
  lifetimes = await Lifetimes.start('127.0.97');
});
afterAll(() => lifetimes?.close());

test('a cluster and its restore equal PostgreSQL after moves, DDL, a repartitioning and a split', async () => {
  const lived = await lifetimes.live({
    seed: 1,
    haMode: 'no_rep',
    disturbed: 0,
    actions: ['moveBack', 'ddl', 'repartition', 'split'],
    jobs: 0,
    restores: 1,
    log: () => undefined,
  });
  expect(lived.jobs).toBe(5);
  expect(lived.commits).toBeGreaterThan(10);
}, 900_000);
