import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { spreadsheetCsv } from '../../../src/base/core/csv.ts';
import { savedText } from '../../../src/base/core/saved-text.ts';
import { shellWords } from '../../../src/base/core/shell-words.ts';

test('a shell reads quoted names as they are', () => {
  const names = [
    'my shop',
    '$(echo x)',
    '`echo x`',
    "it's",
    '"',
    '*',
    '~',
    'a;b',
    'a\\b',
    '商店',
    '#1',
    '',
    'plain',
  ];
  const printed = execFileSync('sh', ['-c', shellWords(['printf', '%s\\n', ...names])], { encoding: 'utf8' });
  expect(printed.split('\n').slice(0, -1)).toEqual(names);
});

test('texts stay texts in a spreadsheet, and numbers stay numbers', () => {
  const columns = [
    { name: '=name', numeric: false },
    { name: 'n', numeric: true },
  ];
  const rows = [
    ['=1+1', '-5'],
    ['@SUM(1)', '-1.5e-7'],
    [' +1,"x"', null],
    ['007', '-Infinity'],
    ['商店;=1', '0'],
    ['', '1'],
  ];
  expect(spreadsheetCsv(columns, rows).split('\r\n')).toEqual([
    "\uFEFF'=name,n",
    "'=1+1,-5",
    "'@SUM(1),-1.5e-7",
    `"' +1,""x""",`,
    "'007,'-Infinity",
    '"商店;=1",0',
    '"",1',
    '',
  ]);
});

test.each([
  ['UTF-8', Buffer.from('pä密\nb')],
  ['UTF-8 with a mark', Buffer.from('\uFEFFpä密\r\nb')],
  ['UTF-16 LE', Buffer.from('\uFEFFpä密\r\nb', 'utf16le')],
  ['UTF-16 BE', Buffer.from('\uFEFFpä密\r\nb', 'utf16le').swap16()],
])('a file in %s', (_name, bytes) => {
  expect(savedText(bytes)).toBe('pä密\nb');
});
