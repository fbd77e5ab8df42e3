import { expect, test } from 'vitest';
import { histogram, metricsText, type Metric } from '../../../src/base/core/metrics.ts';
import { extreme, FigureMeter, observations, total } from '../../../src/base/engines/figure-meter.ts';

const metric = (name: string, values: Readonly<Record<string, number>>): Metric => ({
  name,
  help: '',
  type: 'untyped',
  samples: Object.entries(values).map(([kind, value]) => ({ labels: { kind }, value })),
});

const meter = () =>
  new FigureMeter({
    sessions: { as: 'value', look: total('sessions') },
    oldest: { as: 'value', look: extreme('max', 'sessions') },
    writes: { as: 'rate', look: total('rows', 'kind', 'inserted', 'deleted') },
    hits: { as: 'rest', part: total('misses'), whole: total('requests') },
  });

const metrics = (inserted: number, misses: number, requests: number): readonly Metric[] => [
  metric('sessions', { a: 2, b: 3 }),
  metric('rows', { inserted, deleted: 1, read: 99 }),
  metric('misses', { all: misses }),
  metric('requests', { all: requests }),
];

test('rates and parts are calculated from two readings', () => {
  const figures = meter();
  expect(figures.read(metrics(10, 5, 100), 0)).toEqual({ sessions: 5, oldest: 3, writes: null, hits: null });
  expect(figures.read(metrics(30, 6, 104), 10_000)).toEqual({ sessions: 5, oldest: 3, writes: 2, hits: 75 });
});

test('after a restart of the server there is no negative rate, and later a correct one', () => {
  const figures = meter();
  figures.read(metrics(1000, 50, 100), 0);
  expect(figures.read(metrics(10, 1, 2), 10_000)).toMatchObject({ writes: null, hits: null });
  expect(figures.read(metrics(20, 1, 2), 20_000)).toMatchObject({ writes: 1, hits: 100 });
});

test('missing metrics are unknown figures', () => {
  const figures = meter();
  expect(figures.read([], 0)).toEqual({ sessions: null, oldest: null, writes: null, hits: null });
  figures.read(metrics(10, 5, 100), 10_000);
  expect(figures.read([], 20_000)).toMatchObject({ writes: null, hits: null });
});

const durations = (...counts: readonly number[]): Metric =>
  histogram('seconds', 'Durations', { bounds: [0.01, 0.1], counts, sum: 7 });

test('percentiles and the part of errors are those of the statements between two readings', () => {
  const figures = new FigureMeter({
    p50: { as: 'percentile', histogram: 'seconds', part: 0.5 },
    p99: { as: 'percentile', histogram: 'seconds', part: 0.99 },
    failed: { as: 'share', part: total('errors'), whole: observations('seconds') },
  });
  const read = (errors: number, ...counts: readonly number[]) =>
    figures.read([durations(...counts), metric('errors', { all: errors })], 0);
  const unknown = { p50: null, p99: null, failed: null };
  expect(read(3, 0, 5000, 0)).toEqual(unknown);
  expect(read(13, 100, 5000, 0)).toEqual({ p50: 5, p99: expect.closeTo(9.9) as number, failed: 10 });
  // Values above the last bound count as this bound.
  expect(read(13, 100, 5008, 2)).toEqual({ p50: expect.closeTo(66.25) as number, p99: 100, failed: 0 });
  expect(read(13, 100, 5008, 2)).toEqual({ ...unknown, failed: 0 });
  // After a restart, and with an extension that has no statistics.
  expect(read(0, 200, 1, 0)).toEqual(unknown);
  expect(figures.read([], 0)).toEqual(unknown);
});

test('a histogram has the form that Prometheus expects', () => {
  expect(metricsText([durations(1, 2, 3)], { node: 'a' }).split('\n')).toEqual([
    '# HELP seconds Durations',
    '# TYPE seconds histogram',
    'seconds_bucket{node="a",le="0.01"} 1',
    'seconds_bucket{node="a",le="0.1"} 3',
    'seconds_bucket{node="a",le="+Inf"} 6',
    'seconds_sum{node="a"} 7',
    'seconds_count{node="a"} 6',
    '',
  ]);
});
