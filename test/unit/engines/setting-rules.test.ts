import { expect, test } from 'vitest';
import { namesOf } from '../../../src/base/engines/postgres/settings.ts';
import { serverSettings } from '../../../src/base/engines/server-settings.ts';

test.each([
  ['mysql', 'binlog_transaction_compression', 'ON', 'off'],
  ['mysql', 'slave_exec_mode', 'IDEMPOTENT', 'STRICT'],
  ['mysql', 'replica_skip_errors', '1062', 'OFF'],
  ['mysql', 'binlog_error_action', '0', 'abort_server'],
  ['mysql', 'sql_select_limit', '10', '18446744073709551615'],
  ['mysql', 'max_allowed_packet', '1024', '1073741824'],
  ['mysql', 'max_allowed_packet', '63M', '64M'],
  ['mysql', 'foreign_key_checks', 'f', 't'],
  ['postgres', 'synchronous_commit', 'of', 'local'],
] as const)('%s refuses %s = %s, and lets it be set back', (engine, name, harmful, safe) => {
  expect(serverSettings[engine].whyRefused(name, harmful)).toContain('it must be');
  expect(serverSettings[engine].whyRefused(name, safe)).toBeUndefined();
});

test('of the variables of a group, only its limit for transactions can be set', () => {
  expect(serverSettings.mysql.whyRefused('group_replication_transaction_size_limit', '0')).toBeUndefined();
  expect(serverSettings.mysql.whyRefused('group_replication_consistency', 'EVENTUAL')).toBeDefined();
});

test.each([
  ['app, public', ['app', 'public']],
  ['App,"My ""big"", Schema" , $user', ['app', 'My "big", Schema', '$user']],
  ["'it''s', b", ["it's", 'b']],
  ['', ['']],
  ['""', ['']],
])('the list %s', (list, names) => {
  expect(namesOf(list)).toEqual(names);
});

test.each(['a b', 'a,', ',a', '"a'])('%s is no list of names', (list) => {
  expect(() => namesOf(list)).toThrow('commas');
});
