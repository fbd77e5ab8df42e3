import { expect, test } from 'vitest';
import { furthest } from '../../../src/control/catalog/logs/definitions.ts';
import { restoredLog } from '../../../src/features/backups/catalog/restored-log.ts';
import { asFollowed, withShardNumbers } from '../../../src/features/backups/core/shard-numbers.ts';
import { shardId } from '../../../src/base/core/ids.ts';

const shards = new Map([
  [1, shardId(2)],
  [2, shardId(3)],
]);

test.each([
  [
    'of the cluster itself',
    '/*kluster TimeZone=UTC*/ CREATE TABLE t (a int) WITH (shard = 1)',
    '/*kluster shards=1:2,2:3;TimeZone=UTC*/ CREATE TABLE t (a int) WITH (shard = 1)',
  ],
  ['without settings', 'CREATE ROLE r', '/*kluster shards=1:2,2:3*/ CREATE ROLE r'],
  [
    'with a comment of its author',
    '/*kluster TimeZone=UTC*/ /*kluster x*/ CREATE ROLE r',
    '/*kluster shards=1:2,2:3;TimeZone=UTC*/ /*kluster x*/ CREATE ROLE r',
  ],
  [
    'that came from a third cluster, of whose shards one is gone',
    '/*kluster shards=7:2,8:1,9:4;TimeZone=UTC*/ CREATE ROLE r',
    '/*kluster shards=7:3,8:2;TimeZone=UTC*/ CREATE ROLE r',
  ],
])('a DDL statement %s has the shard numbers', (_what, source, restored) => {
  expect(withShardNumbers(source, shards)).toBe(restored);
});

test("the application's role keeps the password of this cluster, all others their restored passwords", () => {
  const log = restoredLog(
    { applicationRoles: [{ user: 'abc', verifier: 'of the other cluster' }], log: [] },
    { shards, superuser: 'root', application: { user: 'shop', password: 'Shop-1' } },
  );
  expect(log.map(({ sql_src: source }) => source.replace(/SCRAM-SHA-256[^']*/u, 'new'))).toEqual(
    [
      'ALTER DATABASE postgres RESET default_text_search_config',
      `CREATE ROLE "abc" LOGIN CREATEDB CREATEROLE PASSWORD E'of the other cluster'`,
      'GRANT ALL ON DATABASE postgres TO "abc"',
      'GRANT ALL ON SCHEMA public TO "abc"',
      `CREATE ROLE "shop" LOGIN CREATEDB CREATEROLE PASSWORD E'new'`,
      `ALTER ROLE "shop" PASSWORD E'new'`,
    ].map((source) => withShardNumbers(source, shards)),
  );
});

test('a sequence continues after its highest value, also if it was restarted later', () => {
  const at = (id: string, value: string, exhausted = '1') => ({ id, next_value: value, exhausted });
  expect(
    furthest(
      [at('drawn', '99'), at('restarted', '500'), at('dropped', '5'), at('first', '1', '0')],
      [at('drawn', '100'), at('restarted', '1', '0'), at('first', '1'), at('new', '7')],
    ),
  ).toEqual([
    at('drawn', '100'),
    at('restarted', '500'),
    at('dropped', '5'),
    at('first', '1'),
    at('new', '7'),
  ]);
});

test('an entry keeps all its effects on a standby, until it is restored', () => {
  const followed = asFollowed('/*kluster TimeZone=UTC;usual*/ ALTER SERVER s', shards);
  expect(followed).toBe('/*kluster shards=1:2,2:3;followed:1;TimeZone=UTC;usual*/ ALTER SERVER s');
  expect(asFollowed(followed, shards)).toContain('shards=1:3;followed:1;Time');
  expect(asFollowed(withShardNumbers(followed, shards), shards)).not.toContain('followed');
});
