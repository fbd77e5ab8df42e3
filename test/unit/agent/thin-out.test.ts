import { expect, test } from 'vitest';
import { recordedPart, thinOut } from '../../../src/agent/series/thin-out.ts';
import type { FoundRecords, RecordedValues } from '../../../src/agent/series/ring-file.ts';
import type { SeriesRequest } from '../../../src/base/core/agent-protocol.ts';

const known = {
  up: { unit: 'count', meaning: '', keeps: 'lowest' },
  lag: { unit: 'seconds', meaning: '' },
  room: { unit: 'bytes', meaning: '', keeps: 'lowest' },
} as const;

/** Times are in units of ten seconds. */
const request = (from: number, points: number, step = 1): SeriesRequest => ({
  of: [],
  from: from * 10_000,
  stepMs: step * 10_000,
  points,
  figures: [],
});
type Record = readonly [tick: number, values: RecordedValues];
const at = (tick: number, values: RecordedValues): Record => [tick, { up: 1, ...values }];
const inColumns = (records: readonly Record[]): FoundRecords => ({
  ticks: records.map(([tick]) => tick),
  values: new Map(
    Object.keys(known).map((name) => [name, records.map(([, values]) => values[name] ?? Number.NaN)]),
  ),
});
const thinned = (records: readonly Record[], asked: SeriesRequest, now: number) =>
  thinOut(inColumns(records), asked, { known, nowMs: now * 10_000 });

test('a point keeps the highest value, or the lowest one where low values matter', () => {
  const records = [
    at(100, { lag: 1, room: 5 }),
    at(101, { lag: 9, room: 3 }),
    at(102, { lag: null, room: 4 }),
  ];
  expect(thinned(records, request(100, 2, 2), 1000).figures).toEqual({
    up: [1, 1],
    lag: [9, null],
    room: [3, 4],
  });
});

test('gaps tell whether the server or its agent was down', () => {
  const records = [
    at(102, {}),
    at(103, { up: 0 }),
    at(104, { up: 0 }),
    at(105, {}),
    at(107, {}),
    at(110, {}),
  ];
  expect(thinned(records, request(100, 11), 1000).gaps).toEqual([
    { from: 1_000_000, to: 1_020_000, reason: 'not_recorded' },
    { from: 1_030_000, to: 1_050_000, reason: 'down' },
    // The single missing record 106 is no gap.
    { from: 1_080_000, to: 1_100_000, reason: 'not_recorded' },
  ]);
});

test('the present and the future are no gaps', () => {
  expect(thinned([at(100, {})], request(100, 50), 102).gaps).toEqual([]);
  expect(thinned([], request(100, 50), 50).gaps).toEqual([]);
});

test('only the last day is read', () => {
  expect(recordedPart(request(0, 1, 100_000), 10_000 * 10_000)).toEqual({ first: 1360, last: 10_000 });
  expect(recordedPart(request(9000, 10), 10_000 * 10_000)).toEqual({ first: 9000, last: 9009 });
});
