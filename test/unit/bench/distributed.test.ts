import { describe, expect, it } from 'vitest';
import { peerLogin } from '../../../bench/distributed/peer.ts';
import { canonicalAnswer } from '../../../bench/distributed/tpch-answers.ts';

describe('--peer', () => {
  it('takes what the URL lacks from the variables of libpq', () => {
    expect(
      peerLogin('postgres://a%40b@[::1]/shop?sslmode=require', { PGPORT: '6000', PGPASSWORD: 'secret' }),
    ).toEqual({
      hostaddr: '::1',
      port: 6000,
      user: 'a@b',
      password: 'secret',
      database: 'shop',
      sslmode: 'require',
    });
  });

  it.each([
    'postgres://me:secret@127.0.0.1/shop',
    'postgres://me@127.0.0.1/shop?password=secret',
    'postgres://me@127.0.0.1/shop?sslmode=secret',
    'mysql://me:secret@127.0.0.1/shop',
    'password=secret',
  ])('refuses %s without repeating it', (url) => {
    expect(() => peerLogin(url, {})).toThrow(TypeError);
    expect(() => peerLogin(url, {})).toThrow(/^(?!.*secret).*--peer/);
  });
});

describe('an answer of TPC-H', () => {
  const query = 'SELECT name, value FROM (SELECT * FROM t ORDER BY name) t ORDER BY value DESC LIMIT 3;';
  const answer = (rows: string): string =>
    canonicalAnswer(
      query,
      ['name', 'value'],
      rows.split(' ').map((row) => row.split(':')),
    );

  it('can have rows with the same sort key in any order', () => {
    expect(answer('a:2 c:1 b:1')).toBe(answer('a:2 b:1 c:1'));
  });

  it.each(['b:1 a:2 c:1', 'a:2 b:1', 'a:2 b:1 d:1', 'a:2.0 b:1 c:1'])('differs as %s', (rows) => {
    expect(answer(rows)).not.toBe(answer('a:2 b:1 c:1'));
  });
});
