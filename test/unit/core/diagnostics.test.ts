import { describe, expect, test } from 'vitest';
import {
  entriesOf,
  entryCleaner,
  timeOf,
  type LogFormat,
} from '../../../src/base/core/diagnostics/log-entries.ts';
import { secretMask } from '../../../src/base/core/diagnostics/secret-mask.ts';
import { shownMembers, shownSettings } from '../../../src/base/core/diagnostics/shown-settings.ts';

const cleaned = (format: LogFormat, text: string, isCut = false): string =>
  entriesOf(text, format, isCut).map(entryCleaner(format)).join('\n');
const ofPostgres = (line: string): string => `2026-01-02 03:04:05.678 UTC [77] ${line}`;
const ofMysql = (line: string): string => `2026-01-02T03:04:05.678901Z 9 [ERROR] [MY-010584] [Repl] ${line}`;

describe('the log of PostgreSQL', () => {
  test.each([
    "STATEMENT:  ALTER ROLE a PASSWORD 'SECRET'",
    'STATEMENT:  ALTER ROLE a PASSWORD SECRET',
    'STATEMENT:  ALTER ROLE a PASSWORD "SECRET"',
    "STATEMENT:  SELECT 'one\n\tSECRET', $x$SECRET$x$, 4711 /* SECRET */ -- SECRET",
    String.raw`STATEMENT:  SELECT 'a\'SECRET'`,
    "LOG:  duration: 5.1 ms  execute <unnamed>: SELECT 4711, 'SECRET'",
    'LOG:  duration: 5.1 ms  plan:\n\tFilter: (n = 4711)',
    "DETAIL:  parameters: $1 = 'SECRET'",
    'DETAIL:  Key (mail)=(SECRET) already exists.',
    "DETAIL:  Process 1 waits for ShareLock.\n\tProcess 1: UPDATE t SET a = 'SECRET'",
    'DETAIL:  Failed process was running: SELECT 4711',
    'CONTEXT:  COPY t, line 1: "SECRET"',
    'CONTEXT:  JSON data, line 1: {SECRET',
    'ERROR:  invalid input syntax for type integer: "a" SECRET "b"',
    'ERROR:  value "4711" is out of range for type integer',
    `ERROR:  unterminated quoted string at or near "'SECRET`,
    'ANWEISUNG:  SELECT 4711',
    '语句:  SELECT 4711',
  ])('keeps no value of %s', (line) => {
    expect(cleaned('postgres', ofPostgres(line))).not.toMatch(/SECRET|4711/);
  });

  test.each([
    'FATAL:  password authentication failed for user "ann"',
    'ERROR:  duplicate key value violates unique constraint "people_pkey"',
    'STATEMENT:  SELECT a1 FROM t2 WHERE b = $1',
    'CONTEXT:  PL/pgSQL function f() line 3 at RAISE',
    'LOG:  listening on IPv4 address "10.0.0.1", port 5432',
  ])('keeps %s', (line) => {
    expect(cleaned('postgres', ofPostgres(line))).toBe(ofPostgres(line));
  });

  test('that is cut within a statement begins with the next entry', () => {
    expect(cleaned('postgres', `RET'\n\tSECRET\n${ofPostgres('LOG:  ready')}`, true)).toBe(
      ofPostgres('LOG:  ready'),
    );
  });
});

test.each([
  "Duplicate entry 'it's SECRET' for key 't.PRIMARY'",
  "Error 'x' on query. Query: 'CREATE USER a\nSECRET'",
  "CREATE USER a IDENTIFIED WITH caching_sha2_password BY 'SECRET'",
  "CHANGE REPLICATION SOURCE TO SOURCE_PASSWORD = 'a b SECRET'",
  'TRANSACTION 5\nMySQL thread id 8, query id 3\nUPDATE t SET a = SECRET\n 0: len 4; hex 80; asc SECRET',
  'got signal 11\nQuery (7f00): SELECT SECRET\nConnection ID (thread ID): 8',
])('the log of MySQL keeps no value of %s', (line) => {
  expect(cleaned('mysql', ofMysql(line))).not.toContain('SECRET');
});

test('the log of MySQL keeps accounts and stacks', () => {
  const entry = ofMysql(
    "Access denied for user 'a'@'10.0.0.1' (using password: YES)\n #0 0x1 handle_fatal_signal",
  );
  expect(cleaned('mysql', entry)).toBe(entry);
});

test.each([
  'cannot open smtps://ann:SEC/RET@SECRET@mail.example.com',
  'POST https://chat.example.com/hooks/SECRET failed',
  'host=a password=SECRET port=1',
  'authorization: Bearer SECRETSECRETSECRET',
  `kluster_${'SECRET'.padEnd(43, 'x')} whsec_SECRET SCRAM-SHA-256$4096:SECRET`,
  JSON.stringify({ level: 30, paras: { passwd: 'SECRET' }, reason: 'Key (a)=(SECRET) exists' }),
  JSON.stringify({ reason: '-----BEGIN EC PRIVATE KEY-----\nSECRET\n-----END EC PRIVATE KEY-----' }),
  '{"level":30,"token":"SECRET","msg":"cut',
])('other logs keep no secret of %s', (line) => {
  expect(cleaned('lines', line)).not.toContain('SECRET');
});

test('the times of all logs are understood', () => {
  const entries = [
    ofPostgres('LOG:  a'),
    '2026-01-02T03:04:05.678000Z 0 [System]',
    '2026-01-02 11:04:05.678 +08 [1] LOG',
    '{"level":30,"time":1767323045678}',
    '{"level":"info","ts":"2026-01-02T04:04:05.678+0100"}',
  ];
  expect(new Set(entries.map(timeOf))).toEqual(new Set([1_767_323_045_678]));
  expect(timeOf('kluster: registered')).toBeUndefined();
});

test('known secrets are removed in their usual spellings', () => {
  const secret = `a+b/"ö'1?`;
  const bytes = Buffer.from(secret);
  const forms = [secret, encodeURIComponent(secret), bytes.toString('hex'), bytes.toString('base64url')];
  const many = Array.from({ length: 1000 }, (_, index) => `password-${String(index)}`);
  expect(secretMask([...many, secret, 'abc', ''])(`abc ${forms.join(' ')} password-999`)).toBe(
    `abc${' [removed]'.repeat(5)}`,
  );
});

test('of the settings of users, only numbers, switches and known texts are shown', () => {
  const altered =
    "# note\nwork_mem = '5MB'\narchive_command = 'x'\napp.pin = '1234'\ntimezone = 'Asia/Tokyo'";
  expect(shownSettings(altered, 'altered')).toBe(
    "work_mem = '5MB'\narchive_command = [removed]\napp.pin = [removed]\ntimezone = 'Asia/Tokyo'\n",
  );
  const persisted = {
    Version: 2,
    section: { max_connections: { Value: '9' }, init_connect: { Value: 'DO x' } },
  };
  expect(shownSettings(JSON.stringify(persisted), 'persisted')).toBe(
    'max_connections = 9\ninit_connect = [removed]\n',
  );
  expect(
    JSON.parse(shownMembers('{"tokens":[{"name":"a","sha256":"b"}],"new":"c"}', new Set(['tokens', 'name']))),
  ).toEqual({
    tokens: [{ name: 'a', sha256: '[removed]' }],
    new: '[removed]',
  });
  expect(() => shownMembers('{"token": SECRET', new Set())).toThrow(/^the file is not valid JSON$/);
});
