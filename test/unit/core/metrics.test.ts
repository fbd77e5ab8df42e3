import { expect, test } from 'vitest';
import { metricsText, gauge } from '../../../src/base/core/metrics.ts';

test('metrics are written as Prometheus reads them', () => {
  const text = metricsText(
    [
      gauge('up', 'two\nlines', 1),
      {
        name: 'sizes',
        help: 'by path',
        type: 'counter',
        samples: [
          { labels: { path: 'C:\\a "b"\n' }, value: 1.5 },
          { labels: { path: 'x' }, value: Number.POSITIVE_INFINITY },
        ],
      },
      { name: 'nothing', help: 'has no samples', type: 'gauge', samples: [] },
    ],
    { cluster: 'c' },
  );
  expect(text).toBe(
    [
      String.raw`# HELP up two\nlines`,
      '# TYPE up gauge',
      'up{cluster="c"} 1',
      '# HELP sizes by path',
      '# TYPE sizes counter',
      String.raw`sizes{cluster="c",path="C:\\a \"b\"\n"} 1.5`,
      'sizes{cluster="c",path="x"} +Inf',
      '',
    ].join('\n'),
  );
});
