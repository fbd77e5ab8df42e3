import { expect, test } from 'vitest';
import { orderedStatements, parseCases } from '../../support/sql-cases/case-file.ts';

test('requests get their session and line, also in a file from Windows', () => {
  const [found] = parseCases(
    'f',
    '-- case: a\r\n-- why\r\nselect 1\r\nB:select 2 -- at once \r\nK: select 3',
  );
  expect(found?.requests).toMatchObject([
    { line: 3, text: 'select 1', session: 0, mayWait: true, isOnlyForCluster: false },
    { line: 4, session: 1, mayWait: false },
    { line: 5, text: 'select 3', session: 0, isOnlyForCluster: true },
  ]);
});

test.for([
  ['', 'no case'],
  ['select 1', 'f:1: a request needs'],
  ['-- case: a', 'no request'],
  ['-- case: a\nselect\n-- case: a', 'f:3: each case needs'],
  ['-- case: a\nC: select', 'f:2: the prefixes'],
] as const)('a file that would test less than it seems is refused: %j', ([text, why]) => {
  expect(() => parseCases('f', text)).toThrow(why);
});

test('only the outer ORDER BY of a statement orders its rows', () => {
  const request =
    "select rank() over (order by (a)), ';order by'; do $x$ begin null; end $x$; table t ORDER BY 1; -- order by";
  expect(orderedStatements(request)).toEqual([false, false, true]);
});

test('a function body is one statement, and a mark orders all rows', () => {
  expect(orderedStatements('create procedure p() begin atomic select 1; end; table t order by 1')).toEqual([
    false,
    true,
  ]);
  expect(orderedStatements('execute sorted -- ordered')).toEqual([true]);
});
