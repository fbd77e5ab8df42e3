import { expect, test } from 'vitest';
import { metricNamesIn } from '../../support/api/metric-names.ts';

test.each([
  ['sum by (cluster) (rate(a_total{x="b_c"}[5m])) or vector(0)', ['a_total']],
  ['a * on (node) group_left (role) b > 0.9 and c', ['a', 'b', 'c']],
  ['label_values(a{cluster="$cluster"}, node)', ['a']],
  ['time() - a{node="$node"}', ['a']],
  ['histogram_quantile(0.95, sum by (le, route) (rate(a_bucket[5m])))', ['a_bucket']],
])('%s reads %j', (expression, names) => {
  expect(metricNamesIn(expression)).toEqual(names);
});
