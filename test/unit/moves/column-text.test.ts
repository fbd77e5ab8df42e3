import { expect, test } from 'vitest';
import { columnTypes } from '../../../src/moves/core/binary-log/column-form.ts';
import { columnText } from '../../../src/moves/core/binary-log/column-text.ts';

test.each([
  ['d81f9c1be2e08964bf9f24b15f0e4901', 'd81f9c1b-e2e0-8964-bf9f-24b15f0e4901'],
  ['d81f9c1be2e08964bf9f24b15f0e49', 'd81f9c1b-e2e0-8964-bf9f-24b15f0e4900'],
  ['', '00000000-0000-0000-0000-000000000000'],
])('the bytes "%s" in a binary log are the UUID %s', (logged, uuid) => {
  expect(columnText(Buffer.from(logged, 'hex'), { type: columnTypes.text, meta: 0 }, 'uuid')).toBe(uuid);
});
