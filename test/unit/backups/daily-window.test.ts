import { describe, expect, test } from 'vitest';
import { isDailyWindow, latestBeginning } from '../../../src/features/backups/core/daily-window.ts';

describe('a daily window', () => {
  test.each(['01:00:00-02:00:00', '08:00:00-24:00:00', '23:30:00-01:00:00', '24:00:00-01:00:00'])(
    'may be %s',
    (text) => {
      expect(isDailyWindow(text)).toBe(true);
    },
  );

  test.each([
    '',
    '1:00-2:00',
    '25:00:00-26:00:00',
    '24:00:01-01:00:00',
    '01:00:00-01:00:00',
    '00:00:00-24:00:00',
  ])('may not be %j', (text) => {
    expect(isDailyWindow(text)).toBe(false);
  });

  test.each([
    ['01:00:00-02:00:00', '2026-12-17T01:30:00Z', '2026-12-17T01:00:00Z'],
    ['01:00:00-02:00:00', '2026-12-17T00:59:59Z', '2026-12-16T01:00:00Z'],
    ['23:30:00-01:00:00', '2026-12-17T00:10:00Z', '2026-12-16T23:30:00Z'],
    ['24:00:00-01:00:00', '2026-12-17T00:10:00Z', '2026-12-17T00:00:00Z'],
  ])('%s at %s began at %s', (window, now, began) => {
    expect(latestBeginning(window, new Date(now))).toEqual(new Date(began));
  });
});
