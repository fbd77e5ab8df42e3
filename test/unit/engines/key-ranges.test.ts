import { expect, it } from 'vitest';
import { within } from '../../../src/base/engines/mysql/key-ranges.ts';

it('the rows between two keys are found column by column, with exact numbers', () => {
  const key = [
    { name: 'a', place: 'CAST(? AS SIGNED)' },
    { name: 'b`', place: '?' },
  ];
  const where = within({ key, stored: [] }, { after: ['9007199254740993', 'x'], upTo: null });
  expect(where).toEqual({
    text: 'TRUE AND (`a` > CAST(? AS SIGNED) OR (`a` = CAST(? AS SIGNED) AND `b``` > ?))',
    parameters: ['9007199254740993', '9007199254740993', 'x'],
  });
  expect(within({ key, stored: [] }, { after: null, upTo: [1, 'y'] }).text).toContain('`b``` <= ?');
  expect(within({ key, stored: [] }, { after: null, upTo: null }).text).toBe('TRUE');
});
