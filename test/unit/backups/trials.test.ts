import { expect, test } from 'vitest';
import { isTrialDue } from '../../../src/features/backups/manager/trials.ts';

const now = new Date('2026-12-17T12:00:00Z');
const trial = (hoursAgo: number, seconds: number, error = '') => ({
  at: new Date(now.getTime() - hoursAgo * 3_600_000),
  seconds,
  error,
});

test.each([
  ['a new backup', null, true],
  ['one that was tested an hour ago', trial(1, 10), false],
  ['one with six hours of untested logs', trial(6, 10), true],
  ['one whose test takes an hour', trial(6, 3600), false],
  ['a damaged one, which a new backup replaces', trial(6, 10, 'a pack is gone'), false],
])('whether a test restore is due: %s', (_, last, isDue) => {
  expect(isTrialDue(last, now)).toBe(isDue);
});
