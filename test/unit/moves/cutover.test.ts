import { expect, test } from 'vitest';
import { isDue } from '../../../src/control/missions/clusters/cutover.ts';

test.each([
  ['automatic', '12:00', true],
  ['manual', '12:00', false],
  ['02:00-04:30', '01:59', false],
  ['02:00-04:30', '02:00', true],
  ['02:00-04:30', '04:29', true],
  ['02:00-04:30', '04:30', false],
  ['23:00-01:00', '23:30', true],
  ['23:00-01:00', '00:59', true],
  ['23:00-01:00', '01:00', false],
])('with the cutover %s applications are switched at %s: %s', (cutover, time, expected) => {
  expect(isDue(cutover, new Date(`2026-12-23T${time}:30Z`))).toBe(expected);
});
