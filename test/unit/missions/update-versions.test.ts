import { describe, expect, it } from 'vitest';
import { refusedIn } from '../../../src/base/engines/mysql/upgrade-obstacles.ts';
import { chooseMysql, choosePostgres } from '../../../src/control/missions/update-cluster/choose-versions.ts';

/** Each is the running version, followed by the installed ones. */
const servers = (...all: readonly string[]) =>
  all.map((text, index) => {
    const [version = '', ...installed] = text.split(' ');
    return { hostaddr: `10.0.0.${String(index + 1)}`, port: 1, version, installed };
  });

describe('the version of MySQL for an update', () => {
  it('is the newest one that all machines have and all servers can reach', () => {
    expect(chooseMysql(servers('8.4.0 9.7.4 8.4.2', '8.4.0 8.4.2'), 'newest')).toBe('8.4.2');
    expect(chooseMysql(servers('8.4.2 26.7.0 9.7.4 8.4.2'), 'newest')).toBe('9.7.4');
    expect(chooseMysql(servers('8.4.2 8.4.0'), 'newest')).toBe('8.4.2');
  });

  it('continues a half-done update, or names the machine that lacks its version', () => {
    expect(chooseMysql(servers('9.7.4 9.7.4', '8.4.2 9.7.4 8.4.2'), 'newest')).toBe('9.7.4');
    expect(() => chooseMysql(servers('9.7.4 9.7.4 8.4.2', '8.4.2 8.4.2'), 'newest')).toThrow(
      'MySQL 9.7.4 is not installed on 10.0.0.2 (it has 8.4.2)',
    );
  });

  it('may be an earlier patch release, but no earlier series, and skips no LTS series', () => {
    expect(chooseMysql(servers('8.4.2 8.4.2 8.4.0'), '8.4.0')).toBe('8.4.0');
    expect(() => chooseMysql(servers('9.7.4 9.7.4 8.4.2'), '8.4')).toThrow('cannot open data of the newer');
    expect(() => chooseMysql(servers('8.4.2 26.7.0 8.4.2'), '26')).toThrow('must be updated to 9.7 first');
  });
});

it('compute nodes get one major version, with the minor version of each machine', () => {
  const comps = servers('15.1 18.1 17.2 15.2', '15.1 17.3 15.1');
  expect(choosePostgres(comps, 'newest')).toEqual(['17.2', '17.3']);
  expect(choosePostgres(comps, '15')).toEqual(['15.2', '15.1']);
  expect(() => choosePostgres(comps, '18')).toThrow('not installed on 10.0.0.2');
});

it.each([
  ['md5(`a`)', 1],
  ['SET x = SHA1 (a); SELECT library FROM t', 2],
  ['sha2(`a`,256)', 0],
  [String.raw`concat(_utf8mb4\'md5(\',${'`a`'})`, 0],
  ["SELECT t.library, `external`, my_md5(a), @cube, 'md5(' FROM t -- qualify", 0],
])('definitions are refused only for their code: %s', (body, count) => {
  expect(refusedIn(body, { from: '8.4.2', to: '9.7.4' })).toHaveLength(count);
  expect(refusedIn(body, { from: '8.4.0', to: '8.4.2' })).toEqual([]);
});
