import { brokenRule } from '../../setting-rules.ts';
import { refusals } from '../../settings.ts';
import { variableRules } from './variable-rules.ts';
import { withoutUnit } from './variable-value.ts';

const { roles, durability, replication, address, programs, files } = refusals;

const variables: Readonly<Record<string, string>> = {
  super_read_only: roles,
  read_only: roles,
  offline_mode: roles,
  transaction_read_only: roles,
  innodb_doublewrite: durability,
  gtid_mode: replication,
  enforce_gtid_consistency: replication,
  gtid_purged: replication,
  gtid_executed: replication,
  gtid_next: replication,
  server_id: replication,
  server_uuid: replication,
  log_bin: replication,
  sql_log_bin: replication,
  log_replica_updates: replication,
  relay_log_recovery: replication,
  replica_preserve_commit_order: replication,
  skip_replica_start: replication,
  replica_net_timeout: replication,
  persisted_globals_load: replication,
  partial_revokes: 'the accounts of the cluster depend on it',
  mandatory_roles: "every account would get these rights, also the application's",
  innodb_buffer_pool_filename: files,
  init_connect: programs,
  init_replica: programs,
  secure_file_priv: files,
  ssl_ca: files,
  ssl_capath: files,
  ssl_cert: files,
  ssl_crl: files,
  ssl_crlpath: files,
  ssl_key: files,
  general_log_file: files,
  slow_query_log_file: files,
  innodb_doublewrite_dir: files,
  innodb_undo_directory: files,
  innodb_read_only: roles,
  skip_networking: address,
  bind_address: address,
  port: address,
  report_host: address,
  report_port: address,
};

const prefixes: readonly (readonly [string, string])[] = [
  ['group_replication_', replication],
  ['rpl_semi_sync_', durability],
  ['clone_valid_donor_list', replication],
];

/** Each member checks it by itself, so it cannot divide a group. */
const groupLimit = 'group_replication_transaction_size_limit';

/** The name that has replaced a deprecated one. */
export const presentName = (name: string): string =>
  name.replace('slave', 'replica').replace('master', 'source');

/** Why clients must not change a system variable; undefined if they may. */
export function whyManaged(given: string): string | undefined {
  // The server still accepts the deprecated names.
  const name = presentName(given);
  if (name === groupLimit) return undefined;
  if (Object.hasOwn(variables, name)) return variables[name];
  return prefixes.find(([prefix]) => name.startsWith(prefix))?.[1];
}

/** Why clients must not give a system variable this value; undefined if they may. */
export function whyRefused(given: string, value: string): string | undefined {
  const name = presentName(given);
  return whyManaged(name) ?? brokenRule(variableRules, name, withoutUnit(name, value));
}
