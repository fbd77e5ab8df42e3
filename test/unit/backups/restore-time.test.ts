import { expect, test } from 'vitest';
import { restoreTimeText } from '../../../src/base/core/backups/restore-time.ts';

const noon = Date.UTC(2026, 1, 28, 12) * 1000;

test('it is shown in the format of requests', () => {
  expect(restoreTimeText(noon)).toBe('2026-02-28 12:00:00');
  expect(restoreTimeText(noon + 20)).toBe('2026-02-28 12:00:00.000020');
});
