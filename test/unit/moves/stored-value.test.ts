import { expect, test } from 'vitest';
import { columnTypes } from '../../../src/base/changes/rows/column-form.ts';
import { storedText, type StoredType } from '../../../src/base/changes/rows/stored-value.ts';

const arrayOf = (element: StoredType): StoredType => ({ element, delimiter: ',' });

test.each([
  ['02 0000 0400', '{}'],
  ['02 0300 1000 05ffff 040000 0c0d00 026122', String.raw`{"-1",NULL,"a\""}`],
  ['02 0100 0f00 090700 0000000000000080', '{"-9223372036854775808"}'],
  ['03 01000000 0d000000 0770110100', '{"70000"}'],
])('the JSON value %s in a binary log is the array %s', (logged, text) => {
  const bytes = Buffer.from(logged.replaceAll(' ', ''), 'hex');
  expect(storedText({ bytes, form: { type: columnTypes.json, meta: 4 } }, arrayOf('plain'))).toBe(text);
});

test('a composite value has its fields by their numbers, and arrays with their bounds', () => {
  const fields = [
    { number: 1, type: 'money' },
    { number: 3, type: 'plain' },
    { number: 4, type: arrayOf('plain') },
  ] as const;
  const bytes = Buffer.from(
    JSON.stringify({ 1: '-5', 4: '{"from":[0,2],"items":[[9007199254740993,null]]}' }),
  );
  expect(storedText({ bytes, form: { type: columnTypes.blob, meta: 4 } }, { fields })).toBe(
    String.raw`("-0.05",,"[0:0][2:3]={{\"9007199254740993\",NULL}}")`,
  );
});
