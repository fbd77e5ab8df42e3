import { expect, test } from 'vitest';
import { canOpenDataOf } from '../../../src/engines/mysql/dialect.ts';
import { findVersion, isAtLeast } from '../../../src/engines/installation/engine-installation.ts';

test('the version is the one after the label, also if the path of the program contains another one', () => {
  const printed = '/opt/mysql-8.0.30/bin/mysqld  Ver 9.7.4-2 for Linux on x86_64 ((Debian))';
  expect(findVersion(printed, 'Ver ')).toBe('9.7.4');
  expect(findVersion('postgres (PostgreSQL) 15.18 (Debian 15.18-0+deb12u1)', '(PostgreSQL) ')).toBe('15.18');
});

test('an unreleased version has no number', () => {
  expect(findVersion('postgres (PostgreSQL) 19devel', '(PostgreSQL) ')).toBeUndefined();
  expect(findVersion('something else 1.2.3', 'Ver ')).toBeUndefined();
});

test.each([
  ['8.4.0', '8.4', true],
  ['8.4', '8.4.0', true],
  ['8.3.9', '8.4', false],
  ['8.10.0', '8.4', true],
  ['9.0.1', '8.4', true],
  ['15.18', '15', true],
  ['14.22', '15', false],
])('%s is at least %s: %s', (version, minimum, answer) => {
  expect(isAtLeast(version, minimum)).toBe(answer);
});

test.each([
  ['9.7.2-1', '9.7.4', true],
  ['9.8.0', '9.7.4', true],
  ['9.6.1', '9.7.4', false],
  ['8.4.9', '9.0.0', false],
])('MySQL %s can open the data of %s: %s', (server, other, answer) => {
  expect(canOpenDataOf(server, other)).toBe(answer);
});
