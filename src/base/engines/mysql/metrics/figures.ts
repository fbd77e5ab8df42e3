import type { MysqlFigure } from '../../../core/figures.ts';
import { total, type FigureSource, type FigureSources } from '../../figure-meter.ts';

const status = (name: string) => total(`mysql_global_status_${name}`);
const value = (name: string): FigureSource => ({ as: 'value', look: status(name) });
const rate = (name: string): FigureSource => ({ as: 'rate', look: status(name) });
const rows = (...operations: readonly string[]): FigureSource => ({
  as: 'rate',
  look: total('mysql_global_status_innodb_row_ops_total', 'operation', ...operations),
});

/** The figures of a storage node, calculated from its metrics. */
export const mysqlFigureSources: FigureSources<MysqlFigure> = {
  transactions: { as: 'rate', look: total('kluster_transactions_total') },
  statements: rate('questions'),
  rows_read: rows('read'),
  rows_written: rows('inserted', 'updated', 'deleted'),
  sessions: value('threads_connected'),
  running: value('threads_running'),
  lag: { as: 'value', look: total('kluster_replica_lag_seconds') },
  waiting_commits: value('rpl_semi_sync_source_wait_sessions'),
  lock_waits: value('innodb_row_lock_current_waits'),
  slow_statements: rate('slow_queries'),
  buffer_hits: {
    as: 'rest',
    part: status('innodb_buffer_pool_reads'),
    whole: status('innodb_buffer_pool_read_requests'),
  },
  buffer_dirty: value('innodb_buffer_pool_bytes_dirty'),
  disk_tables: rate('created_tmp_disk_tables'),
  data_read: rate('innodb_data_read'),
  data_written: rate('innodb_data_written'),
  log_written: rate('innodb_os_log_written'),
  received: rate('bytes_received'),
  sent: rate('bytes_sent'),
};
