import { expect, test } from 'vitest';
import { newestOffered } from '../../../src/control/setup/host-packages.ts';

test('the newest server that the extension supports is selected', () => {
  expect(
    newestOffered(['postgresql-15', 'postgresql-17', 'postgresql-17-cron', 'postgresql-client-18']),
  ).toBe(17);
  expect(newestOffered(['postgresql-18', 'postgresql-19', 'postgresql-9'])).toBe(18);
  expect(newestOffered(['postgresql-13', 'postgresql-common', ''])).toBeUndefined();
});
