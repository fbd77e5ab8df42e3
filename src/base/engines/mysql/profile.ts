import { preparedStatements } from '../../core/limits.ts';
import type { MysqlInstanceSpec } from './spec.ts';

export const defaultBufferPoolMb = { normal: 512, small: 32 } as const;
export const defaultRedoMb = { normal: 1024, small: 64 } as const;
export const defaultMaxConnections = { normal: 1000, small: 200 } as const;

/**
 * For many nodes on one machine. Memory measured with MySQL 9.7.4 on x86-64 (VmRSS): 217 MiB after the start,
 * including 51 MiB of program text that all nodes of a machine share; 430 MiB with the default settings.
 *
 * performance_schema stays on, because replication, clone and group replication show their state only there.
 * Memory, wait and table statistics are off.
 */
const small: Readonly<Record<string, string>> = {
  // The default uses 60 MiB more right after the start.
  innodb_log_buffer_size: '1M',
  innodb_sort_buffer_size: '256K',
  // Each thread reserves 256 requests of fs.aio-max-nr (default 65536). See `native-aio.ts`.
  innodb_write_io_threads: '1',
  // With one thread, the recovery of a busy node's data can wait for free blocks of the small buffer pool forever.
  innodb_read_io_threads: '4',
  table_open_cache: '400',
  table_open_cache_instances: '1',
  table_definition_cache: '400',
  key_buffer_size: '1M',
  temptable_max_ram: '16M',
  replica_parallel_workers: '2',
  replica_pending_jobs_size_max: '64M',
  performance_schema_digests_size: '100',
  performance_schema_error_size: '0',
  performance_schema_accounts_size: '10',
  performance_schema_hosts_size: '10',
  performance_schema_users_size: '10',
  performance_schema_events_waits_history_size: '0',
  performance_schema_events_waits_history_long_size: '0',
  performance_schema_events_stages_history_size: '0',
  performance_schema_events_stages_history_long_size: '0',
  performance_schema_events_statements_history_size: '0',
  performance_schema_events_statements_history_long_size: '0',
  performance_schema_events_transactions_history_size: '0',
  performance_schema_events_transactions_history_long_size: '0',
  // Each thread and nesting level needs memory for its statements; lower limits save 23 MiB. Additional
  // threads only have no statistics.
  performance_schema_max_thread_instances: '128',
  performance_schema_max_statement_stack: '1',
  performance_schema_max_digest_length: '256',
  performance_schema_max_sql_text_length: '256',
  performance_schema_max_memory_classes: '0',
  performance_schema_max_mutex_classes: '0',
  performance_schema_max_rwlock_classes: '0',
  performance_schema_max_cond_classes: '0',
  performance_schema_max_file_classes: '0',
  performance_schema_max_socket_classes: '0',
  // The number of tables has no limit, because moves choose tables by their accesses.
  performance_schema_max_table_handles: '100',
  performance_schema_max_table_lock_stat: '0',
  performance_schema_max_index_stat: '0',
  performance_schema_max_metadata_locks: '1000',
  performance_schema_max_program_instances: '0',
  performance_schema_max_prepared_statements_instances: '0',
  performance_schema_session_connect_attrs_size: '0',
};

/** Messages that group replication keeps for members with a short interruption; the lowest possible value. */
const smallGroup: Readonly<Record<string, string>> = {
  group_replication_message_cache_size: '134217728',
};

/**
 * The coordinator uses processor time while all workers are busy. With 32 writing clients, 32 workers need half of the
 * processor time of 4 workers, and commits are acknowledged sooner (`npm run bench -- oltp`). Each worker needs about 9 MiB.
 * GTID_ONLY would save the replicas some more, but needs REQUIRE_ROW_FORMAT. A binlog_group_commit_sync_delay gains nothing.
 */
export const normalApplierWorkers = 32;

const normal: Readonly<Record<string, string>> = {
  replica_parallel_workers: String(normalApplierWorkers),
};

const mebibyte = 2 ** 20;

interface Sized {
  readonly profile: MysqlInstanceSpec['profile'];
  readonly bufferPoolMb?: number | undefined;
  readonly redoMb?: number | undefined;
  readonly maxConnections?: number | undefined;
}

/** The variables that follow from the size of a node. Sizes are in bytes. */
export function mysqlSizes({ profile, bufferPoolMb, redoMb, maxConnections }: Sized) {
  const connections = maxConnections ?? defaultMaxConnections[profile];
  return {
    innodb_buffer_pool_size: (bufferPoolMb ?? defaultBufferPoolMb[profile]) * mebibyte,
    innodb_redo_log_capacity: (redoMb ?? defaultRedoMb[profile]) * mebibyte,
    max_connections: connections,
    max_prepared_stmt_count: preparedStatements(connections),
  };
}

/** For a server on a copy beside the node. Placement has reserved neither its memory nor its redo log. */
export const sizesBesideNode = ({
  profile,
  bufferPoolMb,
}: Sized): { bufferPoolMb: number; redoMb: number } => ({
  bufferPoolMb: Math.min(bufferPoolMb ?? defaultBufferPoolMb[profile], defaultBufferPoolMb.normal),
  redoMb: Math.min(defaultRedoMb[profile], 128),
});

/** Settings that determine the memory of a storage node. */
export function profileOptions(
  spec: Sized & Pick<MysqlInstanceSpec, 'groupName'>,
): Readonly<Record<string, string>> {
  const sizes = mysqlSizes(spec);
  const inUnits = (bytes: number): string =>
    bytes % 2 ** 30 === 0 ? `${String(bytes / 2 ** 30)}G` : `${String(bytes / mebibyte)}M`;
  return {
    ...(spec.profile === 'small' ? small : normal),
    ...(spec.profile === 'small' && spec.groupName !== undefined ? smallGroup : {}),
    innodb_buffer_pool_size: `${String(sizes.innodb_buffer_pool_size / mebibyte)}M`,
    innodb_redo_log_capacity: inUnits(sizes.innodb_redo_log_capacity),
    max_connections: String(sizes.max_connections),
    max_prepared_stmt_count: String(sizes.max_prepared_stmt_count),
  };
}

/**
 * By default glibc keeps up to eight arenas per core, with freed memory in them. Two are enough for a small
 * node.
 */
export function profileEnvironment(profile: MysqlInstanceSpec['profile']): Readonly<Record<string, string>> {
  return profile === 'small' ? { MALLOC_ARENA_MAX: '2', MALLOC_TRIM_THRESHOLD_: '131072' } : {};
}
