import { expect, test } from 'vitest';
import { firstError } from '../../../src/control/setup/run-program.ts';

test.each([
  [
    'a compiler',
    "src/a.c: In function 'f':\nsrc/a.c:3:5: warning: unused\nsrc/a.c:9:1: error: unknown type name 'x'\nsrc/b.c:1:1: error: other\nmake: *** [a.o] Error 1",
    "src/a.c:9:1: error: unknown type name 'x'",
  ],
  [
    'a missing header',
    'src/a.c:4:10: fatal error: mysql.h: No such file or directory\ncompilation terminated.',
    'src/a.c:4:10: fatal error: mysql.h: No such file or directory',
  ],
  [
    'apt',
    'Reading package lists...\nE: Unable to locate package x\nE: Second',
    'E: Unable to locate package x',
  ],
  ['a program of few words', 'working\nno space left\n', 'no space left'],
  ['a silent program', '', 'it printed nothing'],
])('the first error of %s', (_, printed, expected) => {
  expect(firstError(printed)).toBe(expected);
});
