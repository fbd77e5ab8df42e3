import { expect, test } from 'vitest';
import {
  changeRefusal,
  cloneRefusal,
  replicationRefusal,
  versionToRun,
} from '../../../src/base/core/versions/mysql-versions.ts';
import { isAtLeast, matchesVersion, newestOf } from '../../../src/base/core/versions/version-order.ts';
import { findVersion } from '../../../src/base/engines/installation/engine-installation.ts';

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

test('versions are compared by numbers, not as text', () => {
  expect(newestOf(['9.7.4', '26.10.0', '26.7.1', '8.4.11'])).toBe('26.10.0');
  expect(['8', '8.4', '8.4.2', '8.4.20', '8.40'].filter((wanted) => matchesVersion('8.4.2', wanted))).toEqual(
    ['8', '8.4', '8.4.2'],
  );
});

test.each([
  // from, to, opens the data, clones, replicates
  ['8.4.0', '8.4.2', true, true, true],
  ['9.7.4', '9.7.2-1', true, true, true],
  ['8.4.2', '9.6.0', true, false, true],
  ['8.4.2', '9.7.4', true, false, true],
  ['9.7.4', '8.4.9', false, false, false],
  ['9.7.4', '9.6.1', false, false, false],
  ['8.4.2', '26.7.0', false, false, false],
  ['9.6.0', '26.7.0', false, false, false],
  ['9.7.4', '26.7.0', true, false, true],
  ['26.7.0', '26.10.0', true, false, true],
  ['26.10.0', '26.7.0', false, false, false],
  ['26.7.1', '26.7.0', false, true, true],
  ['9.7.4', '28.4.1', true, false, true],
  ['9.7.4', '28.7.0', false, false, false],
])('from MySQL %s to %s', (from, to, ...supported) => {
  const refusals = [changeRefusal, cloneRefusal, replicationRefusal].map((refusal) => refusal(from, to));
  expect(refusals.map((refusal) => refusal === null)).toEqual(supported);
});

test('an instance runs its own version, and another patch only if its own is gone', () => {
  expect(versionToRun('8.4.2', ['9.7.4', '8.4.5', '8.4.2'])).toBe('8.4.2');
  expect(versionToRun('8.4.2', ['9.7.4', '8.4.11', '8.4.5'])).toBe('8.4.5');
  expect(versionToRun('8.4.2', ['9.7.4', '8.4.0'])).toBeUndefined();
});
