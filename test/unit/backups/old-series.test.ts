import { expect, test } from 'vitest';
import { leftBackups } from '../../../src/base/core/backups/retention.ts';

const now = new Date('2026-12-18T12:00:00Z');

interface Facts {
  readonly series?: string;
  readonly isTried?: boolean;
  readonly importedId?: number;
  readonly clusterName?: string;
  readonly days?: number;
}

const backup = (daysAgo: number, facts: Facts = {}) => ({
  clusterName: facts.clusterName ?? 'shop',
  series: facts.series ?? '',
  storage: 'place',
  takenAt: new Date(now.getTime() - daysAgo * 86_400_000),
  importedId: facts.importedId ?? null,
  trial: facts.isTried === true ? { error: '' } : null,
  days: facts.days ?? 7,
});

const left = (backups: readonly ReturnType<typeof backup>[]): readonly number[] =>
  leftBackups(backups, new Set(['shop']), now).map((one) => backups.indexOf(one));

test('a series stays until the next one reaches back far enough, and was restored', () => {
  const old = [backup(30), backup(9)];
  expect(left(old)).toEqual([]);
  expect(left([...old, backup(3, { series: '.7', isTried: true })])).toEqual([]);
  expect(left([...old, backup(8, { series: '.7' })])).toEqual([]);
  expect(left([...old, backup(8, { series: '.7' }), backup(1, { series: '.7', isTried: true })])).toEqual([
    0, 1,
  ]);
});

test('a series stays longer if the cluster can be restored for more days', () => {
  const next = [{ series: '.7' }, { series: '.7', isTried: true }];
  const all = (days: number) => [
    backup(30, { days }),
    ...next.map((facts) => backup(20, { ...facts, days })),
  ];
  expect(left(all(30))).toEqual([]);
  expect(left(all(14))).toEqual([0]);
});

test('backups of a deleted cluster are kept until the newest one is two weeks old', () => {
  const gone = (daysAgo: number, importedId?: number) =>
    backup(daysAgo, { clusterName: 'gone', ...(importedId === undefined ? {} : { importedId }) });
  expect(left([gone(20), gone(13)])).toEqual([]);
  expect(left([gone(21), gone(15)])).toEqual([0, 1]);
  // Another installation may still need them.
  expect(left([gone(21, 4), gone(15, 4)])).toEqual([]);
});
