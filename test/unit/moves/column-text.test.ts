import { expect, test } from 'vitest';
import { columnTypes } from '../../../src/base/changes/rows/column-form.ts';
import { columnText } from '../../../src/base/changes/rows/column-text.ts';

test.each([
  ['d81f9c1be2e08964bf9f24b15f0e4901', 'd81f9c1b-e2e0-8964-bf9f-24b15f0e4901'],
  ['d81f9c1be2e08964bf9f24b15f0e49', 'd81f9c1b-e2e0-8964-bf9f-24b15f0e4900'],
  ['', '00000000-0000-0000-0000-000000000000'],
])('the bytes "%s" in a binary log are the UUID %s', (logged, uuid) => {
  expect(columnText(Buffer.from(logged, 'hex'), { type: columnTypes.text, meta: 0 }, 'uuid')).toBe(uuid);
});

test.each([
  [125n, '1.25'],
  [-5n, '-0.05'],
  [-(2n ** 63n), '-92233720368547758.08'],
])('%i cents are the amount %s', (cents, amount) => {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64LE(cents);
  expect(columnText(bytes, { type: columnTypes.longLong, meta: 0 }, 'money')).toBe(amount);
});

test.each([
  ['fef3ff7efb0f423f', 'infinity'],
  ['8000420000000000', '-infinity'],
  ['fef3ff7efb0f423d', '9999-12-31 23:59:59.999997+00'],
])('the bytes "%s" in a binary log are the moment %s', (logged, moment) => {
  const form = { type: columnTypes.datetime2, meta: 6 };
  expect(columnText(Buffer.from(logged, 'hex'), form, 'with time zone')).toBe(moment);
});
