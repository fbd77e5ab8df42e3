import type { MysqlInstanceSpec } from './spec.ts';
import type { MysqlInstallation } from '../installation/installation.ts';
import type { CertificateFiles } from '../machine-certificate.ts';
import { mysqlDialect } from './dialect.ts';
import { type MysqlLayout, queryLogs } from './layout.ts';
import { profileOptions } from './profile.ts';
import { liveOptions } from './live-options.ts';

export type MysqlOptions = Readonly<Record<string, string>>;

export interface MysqlOptionsInput {
  readonly spec: MysqlInstanceSpec;
  readonly layout: MysqlLayout;
  readonly installation: Pick<
    MysqlInstallation,
    'basedir' | 'pluginDirectory' | 'messagesDirectory' | 'version'
  >;
  /** Absent or null: the server uses the certificate that it has created for itself. */
  readonly certificate?: CertificateFiles | null;
  /** See `native-aio.ts`. Default: true. */
  readonly nativeAio?: boolean;
}

/**
 * In ms: 49 days, the highest value that all versions accept. After this time semi-sync would become
 * asynchronous.
 */
const neverMs = '4294967295';

function identity({ spec }: MysqlOptionsInput): MysqlOptions {
  return {
    server_id: String(spec.serverId),
    bind_address: spec.hostaddr,
    port: String(spec.port),
    report_host: spec.hostaddr,
    report_port: String(spec.port),
    // Accounts contain no host names, and a slow name server must not delay logins.
    skip_name_resolve: 'ON',
    mysqlx: 'OFF',
  };
}

function places({ layout, installation }: MysqlOptionsInput): MysqlOptions {
  return {
    basedir: installation.basedir,
    plugin_dir: installation.pluginDirectory,
    lc_messages_dir: installation.messagesDirectory,
    datadir: layout.data,
    tmpdir: layout.temporary,
    innodb_log_group_home_dir: layout.redo,
    log_bin: `${layout.binlog}/binlog`,
    relay_log: `${layout.binlog}/relay`,
    log_error: layout.errorLog,
    ...queryLogs(layout),
    pid_file: layout.pidFile,
    socket: layout.socket,
    secure_file_priv: 'NULL',
  };
}

/** The variables that `ALTER INSTANCE RELOAD TLS` reads. */
export const certificateOptions = ({ authority, server }: CertificateFiles): MysqlOptions => ({
  ssl_ca: authority,
  ssl_cert: server,
  ssl_key: server,
});

/** No acknowledged transaction is lost if the process or the machine fails. */
const durability: MysqlOptions = {
  sync_binlog: '1',
  innodb_flush_log_at_trx_commit: '1',
  innodb_doublewrite: 'ON',
  gtid_mode: 'ON',
  enforce_gtid_consistency: 'ON',
  binlog_row_image: 'FULL',
  log_replica_updates: 'ON',
  max_binlog_size: '256M',
  binlog_expire_logs_seconds: '604800',
  // The manager deletes expired logs, because only it knows their readers.
  binlog_expire_logs_auto_purge: 'OFF',
};

/** Only the manager that leads makes a node writable or starts its replication. */
const passivity: MysqlOptions = {
  read_only: 'ON',
  super_read_only: 'ON',
  skip_replica_start: 'ON',
  event_scheduler: 'OFF',
};

const replication: MysqlOptions = {
  // ON would delete relay logs with transactions that this replica has acknowledged.
  relay_log_recovery: 'OFF',
  // So a relay log ends only with the log of the source: see `endangered-relay-log.ts`.
  max_relay_log_size: '1G',
  replica_preserve_commit_order: 'ON',
  // The default of MySQL 8.4. Each commit over several shards clears this history, which takes a third of a primary's processor time
  // with the ten million entries of MySQL 9.7.
  binlog_transaction_dependency_history_size: '25000',
  // The default is 60 s. Not shorter than a failover takes: afterwards the replica tries to connect to the lost machine,
  // and cannot be stopped for as long again.
  replica_net_timeout: '10',
  rpl_semi_sync_source_wait_point: 'AFTER_SYNC',
  rpl_semi_sync_source_timeout: neverMs,
  // Commits keep waiting when replicas are lost. Only the manager decides about degrading.
  rpl_semi_sync_source_wait_no_replica: 'ON',
};

const language: MysqlOptions = {
  character_set_server: 'utf8mb4',
  collation_server: 'utf8mb4_0900_bin',
  default_time_zone: '+00:00',
};

const protection: MysqlOptions = {
  partial_revokes: 'ON',
  local_infile: 'OFF',
  log_error_suppression_list: '',
};

/** Existing consoles query the metadata tables with columns that are not in their GROUP BY. */
function strictness({ spec }: MysqlOptionsInput): MysqlOptions {
  const modes = ['STRICT_TRANS_TABLES', 'NO_ZERO_IN_DATE', 'NO_ZERO_DATE', 'ERROR_FOR_DIVISION_BY_ZERO'];
  const grouping = spec.labels['role'] === 'metadata' ? [] : ['ONLY_FULL_GROUP_BY'];
  return { sql_mode: [...grouping, ...modes, 'NO_ENGINE_SUBSTITUTION'].join(',') };
}

function group({ spec }: MysqlOptionsInput): MysqlOptions {
  if (spec.groupName === undefined) return {};
  return {
    group_replication_group_name: spec.groupName,
    group_replication_local_address: `${spec.hostaddr}:${String(spec.groupReplicationPort)}`,
    group_replication_communication_stack: 'XCOM',
    group_replication_start_on_boot: 'OFF',
    group_replication_bootstrap_group: 'OFF',
    group_replication_single_primary_mode: 'ON',
    group_replication_enforce_update_everywhere_checks: 'OFF',
    // A new primary accepts clients only after it has applied all commits of the old one.
    group_replication_consistency: 'BEFORE_ON_PRIMARY_FAILOVER',
    // Failure detection always takes 5 s; a longer time before expelling only prolongs the outage.
    group_replication_member_expel_timeout: '0',
    // In seconds; after this time a primary without a majority leaves the group and refuses reads too.
    group_replication_unreachable_majority_timeout: '5',
    group_replication_exit_state_action: 'OFFLINE_MODE',
    // No limit, as in other shards. The default refuses transactions above 150 MB.
    group_replication_transaction_size_limit: '0',
  };
}

function plugins(spec: MysqlInstanceSpec): readonly string[] {
  const always = ['semisync_source.so', 'semisync_replica.so', 'mysql_clone.so'];
  return spec.groupName === undefined ? always : [...always, 'group_replication.so'];
}

/** All settings of a storage node. */
export function mysqlOptions(input: MysqlOptionsInput): MysqlOptions {
  return {
    ...identity(input),
    ...places(input),
    ...(input.certificate && certificateOptions(input.certificate)),
    ...durability,
    ...passivity,
    ...replication,
    ...language,
    ...protection,
    ...liveOptions,
    ...strictness(input),
    ...profileOptions(input.spec),
    ...(input.nativeAio === false && { innodb_use_native_aio: 'OFF' }),
    ...group(input),
    ...mysqlDialect(input.installation.version).options,
  };
}

/** Whether a variable that clients may set can have a value in the option file. A server reads it only at its start. */
export const isInOptionFile = (name: string): boolean =>
  /^(sql_mode|time_zone|group_replication_.*)$/.test(name) ||
  [
    durability,
    passivity,
    replication,
    language,
    protection,
    liveOptions,
    profileOptions({ profile: 'small' }),
  ].some((options) => Object.hasOwn(options, name));

/** Quotes a value for an option file, with the escapes of the manual's "Using Option Files". */
function optionValue(value: string): string {
  // oxlint-disable-next-line no-control-regex -- exactly these cannot stand in an option file
  if (/[\0\n\r]/.test(value)) throw new RangeError(`not a value of an option file: ${JSON.stringify(value)}`);
  return `"${value.replaceAll('\\', '\\\\').replaceAll('"', String.raw`\"`)}"`;
}

/** Lines of an option file. For equal names the last one wins. */
export function optionLines(options: MysqlOptions): string {
  return Object.entries(options)
    .map(([name, value]) => `${name}=${optionValue(value)}\n`)
    .join('');
}

/** The text of the option file. */
export function mysqlOptionFile(input: MysqlOptionsInput): string {
  const loads = plugins(input.spec).map((library) => `plugin_load_add=${optionValue(library)}\n`);
  const head = '# Written before every start; changes are lost.\n[mysqld]\n';
  return `${head}${loads.join('')}${optionLines(mysqlOptions(input))}`;
}
