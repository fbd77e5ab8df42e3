import { atLeast, off, on, oneOf, type SettingRules } from '../../setting-rules.ts';
import { refusals } from '../../settings.ts';

const { durability } = refusals;
const unreadable = 'backups and moves could not read the binary logs';
const diverging = 'replicas could differ from their primary without an error';
const damage = 'damaged data could stay unnoticed';
const constraints = 'clients of proxies could break constraints';
const truncated = 'proxies and their clients could get incomplete results';
const tableFiles = 'tables could not be copied to other servers';
const tables = 'tables could not be created as compute nodes define them';
const accounts = 'the accounts of the cluster could be locked out';
const passwords = 'the passwords of the cluster could not be changed';
const largeRows = 'large rows could not be copied';
const unlimited = 2n ** 63n - 1n;

/**
 * Variables with values that `session-settings.ts` cannot make harmless: they have no session value, only administrators
 * may set it, or they also act on sessions that Kluster does not open.
 */
export const variableRules: SettingRules = {
  sync_binlog: oneOf(['1'], durability),
  innodb_flush_log_at_trx_commit: oneOf(['1'], durability),
  innodb_flush_method: oneOf(['O_DIRECT', 'fsync', 'O_DSYNC', 'O_DIRECT_NO_FSYNC'], durability),
  binlog_error_action: oneOf(['ABORT_SERVER'], 'commits could continue without replication and archive'),
  binlog_order_commits: on('backups could have a transaction without an earlier one'),
  rpl_stop_replica_timeout: atLeast(60n, 'a fenced replica could still acknowledge commits'),

  binlog_format: oneOf(['ROW'], unreadable),
  binlog_row_image: oneOf(['FULL'], unreadable),
  binlog_row_value_options: oneOf([''], unreadable),
  binlog_transaction_compression: off('a restore could keep half of a transaction, and moves would fail'),
  binlog_encryption: off(unreadable),
  binlog_checksum: oneOf(['CRC32'], damage),
  server_id_bits: oneOf(['32'], diverging),

  replica_skip_errors: oneOf(['OFF', ''], diverging),
  replica_exec_mode: oneOf(['STRICT'], diverging),
  replica_type_conversions: oneOf([''], diverging),
  sql_replica_skip_counter: oneOf(['0'], diverging),
  replica_sql_verify_checksum: on(damage),
  replica_max_allowed_packet: atLeast(2n ** 30n, largeRows),
  max_allowed_packet: atLeast(2n ** 26n, largeRows),

  foreign_key_checks: on(constraints),
  unique_checks: on(constraints),
  sql_select_limit: atLeast(unlimited, truncated),
  max_join_size: atLeast(unlimited, truncated),
  xa_detach_on_prepare: on('transactions over several shards could not be completed'),
  max_error_count: atLeast(64n, 'warnings about changed values could be missed'),
  innodb_rollback_on_timeout: off('a transaction could continue after it has lost its first changes'),

  innodb_checksum_algorithm: oneOf(['crc32', 'strict_crc32'], damage),
  innodb_log_checksums: on(damage),
  innodb_force_recovery: oneOf(['0'], damage),
  innodb_file_per_table: on(tableFiles),
  innodb_default_row_format: oneOf(['dynamic'], tableFiles),
  default_table_encryption: off(tableFiles),
  innodb_redo_log_encrypt: off(tableFiles),
  innodb_undo_log_encrypt: off(tableFiles),
  innodb_strict_mode: on(tables),
  sql_require_primary_key: off(tables),
  sql_generate_invisible_primary_key: off(tables),
  default_collation_for_utf8mb4: oneOf(['utf8mb4_0900_ai_ci'], tables),

  default_password_lifetime: oneOf(['0'], accounts),
  max_user_connections: oneOf(['0'], accounts),
  max_prepared_stmt_count: atLeast(1024n, accounts),
  thread_handling: oneOf(['one-thread-per-connection'], accounts),
  tls_version: { wanted: 'TLSv1.2,TLSv1.3', why: accounts, allows: (value) => /tlsv1\.[23]/u.test(value) },
  protocol_compression_algorithms: {
    wanted: 'a list with uncompressed',
    why: accounts,
    allows: (value) => value.includes('uncompressed'),
  },
  password_history: oneOf(['0'], passwords),
  password_reuse_interval: oneOf(['0'], passwords),
  password_require_current: off(passwords),
  log_raw: off('passwords could be written to the logs'),
  performance_schema: on('the manager could not check the server'),
  terminology_use_previous: oneOf(['NONE'], 'the manager could not read the state of replication'),
};
